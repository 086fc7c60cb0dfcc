// An operator who types the commands of docs/operating, for servers in one folder.
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { until } from '@synod/kernel/testing';
import { repository } from '../../tools/build/shipped.mjs';

/** @typedef {{ child: import('node:child_process').ChildProcess, closed: Promise<unknown>, flags: string[], output: string }} Server */

/** No runbook says to remove these flags, so a server keeps them for the rest of its life. */
const lastingFlags = ['--join', '--replacement'];

const patterns = {
  console: /(?<=^\$ ).*/gm,
  sh: /(?<=```sh\n)[^`]*/g,
  inline: /(?<=`)synod [^`]*--[^`]*/g,
};

/**
 * The commands between a heading and the next one: the lines after `$`, the `sh` blocks, or those within sentences.
 *
 * @param {string} page
 * @param {string} heading
 * @param {keyof typeof patterns} kind
 * @returns {string[]}
 */
export function commandsIn(page, heading, kind = 'console') {
  const text = readFileSync(join(repository, 'docs/operating', `${page}.md`), 'utf8');
  const section = text.split(/^#+ /m).find((part) => part.startsWith(`${heading}\n`));
  const commands = section?.match(patterns[kind]) ?? assert.fail(`${page}.md has no commands under "${heading}"`);
  return commands.map((command) => command.trim());
}

export class Operator {
  /** The checkout from which servers start. The command `synod` is always today's. */
  installed = repository;
  /** @type {Map<string, Server>} */
  #servers = new Map();
  #program;
  #addresses;

  /**
   * @param {string} directory where the commands run
   * @param {string} program the folder in apps/ that takes the place of the examples' `kv-server`
   * @param {Map<string, string>} addresses a free address for each one in the manual
   */
  constructor(directory, program, addresses) {
    this.directory = directory;
    this.#program = program;
    this.#addresses = addresses;
  }

  /** @param {string[]} commands */
  async follow(commands) {
    for (const command of commands) {
      const line = this.#adapt(command);
      const [, flags, id] = /^synod-kv-server (.*) & (S\d)=\$!$/.exec(line) ?? [];
      if (flags && id) this.#start(id, flags.split(' '));
      else if (line.startsWith('kill ')) await this.stop(line.match(/S\d/g) ?? []);
      // The examples' own reads and writes suit only the store. The test's writer takes their place.
      else if (!line.startsWith('synod kv ')) await this.#shell(line);
    }
  }

  /** Repeats a command until it exits with 0. @param {string} command */
  async repeat(command) {
    let failure = '';
    const succeeds = async () => {
      for (const [id, { child, output }] of this.#servers) assert.equal(child.exitCode, null, `${id}: ${output}`);
      failure = await this.#shell(command).then(() => '', String);
      return failure === '';
    };
    await until(succeeds, command, { timeoutMs: 90_000 }).catch((error) => assert.fail(`${error}\n${failure}`));
  }

  /** @param {string[]} ids @param {NodeJS.Signals} signal */
  async stop(ids, signal = 'SIGTERM') {
    for (const id of ids) this.#servers.get(id)?.child.kill(signal);
    for (const id of ids) await this.#servers.get(id)?.closed;
  }

  /** Starts a stopped server with the flags that it had. @param {string} id */
  startAgain(id) {
    this.#start(id, this.#servers.get(id)?.flags ?? []);
  }

  /** How often a server's present directory has logged an event. @param {string} id @param {string} kind */
  countEvents(id, kind) {
    const flags = this.#servers.get(id)?.flags ?? [];
    const data = flags[flags.indexOf('--data') + 1] ?? '';
    return readFileSync(join(this.directory, data, 'server.log'), 'utf8').split(kind).length - 1;
  }

  /** @param {string} command */
  #adapt(command) {
    const line = command.replace(/[\w.]+:\d{4}\b/g, (address) => this.#addresses.get(address) ?? assert.fail(address));
    if (this.#program === 'kv-server') return line;
    return line.replace(/ --client \S+:\d+| --bump-revision \d+| --join/g, '');
  }

  /** @param {string} id @param {string[]} given */
  #start(id, given) {
    const before = this.#servers.get(id)?.flags ?? [];
    const flags = [...given, ...lastingFlags.filter((flag) => before.includes(flag) && !given.includes(flag))];
    const bin = join(this.installed, 'apps', this.#program, 'bin', `synod-${this.#program}.js`);
    const child = spawn(process.execPath, [bin, ...flags], {
      cwd: this.directory,
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    const server = { child, closed: once(child, 'close'), flags, output: '' };
    child.stderr.on('data', (text) => (server.output += text));
    this.#servers.set(id, server);
  }

  /** @param {string} line */
  async #shell(line) {
    const admin = { SYNOD_CA: 'certs/ca.pem', SYNOD_CERT: 'certs/admin.pem', SYNOD_KEY: 'certs/admin.key' };
    const env = { ...process.env, ...admin, NODE: process.execPath, CLI: join(repository, 'apps/cli/bin/synod.js') };
    const script = `synod() { "$NODE" "$CLI" "$@"; }\n${line}`;
    await promisify(execFile)('sh', ['-ec', script], { cwd: this.directory, env }).catch((error) => {
      assert.fail(`${line}\n${error.stdout}${error.stderr}`);
    });
  }
}
