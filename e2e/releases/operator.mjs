// An operator who types the commands of docs/operating, for servers in one folder.
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { until } from '@synod/kernel/testing';
import { repository } from '../../tools/build/shipped.mjs';

/**
 * @typedef {object} Server one process of a server
 * @property {string} id
 * @property {import('node:child_process').ChildProcess} child
 * @property {Promise<unknown>} closed
 * @property {string[]} flags
 * @property {string} output
 * @property {boolean} mayExit whether the operator has stopped it, or expects the cluster to refuse it
 */

const refusedExitCode = 4;

/** A command that hangs fails before its test times out, so that the test can report it and clean up. */
const longestCommandMs = 180_000;

/** A server keeps these flags until a runbook says otherwise. */
const lastingFlags = ['--join', '--replacement'];

const patterns = {
  console: /(?<=^\$ ).*/gm,
  sh: /(?<=```sh\n)[^`]*/g,
  inline: /(?<=`)synod [^`]*--[^`]*/g,
};

/** The text between a heading and the next one, if the page has that heading. @param {string} page @param {string} heading */
export function sectionOf(page, heading) {
  const text = readFileSync(join(repository, 'docs/operating', `${page}.md`), 'utf8');
  return text.split(/^#+ /m).find((part) => part.startsWith(`${heading}\n`));
}

/**
 * The commands between a heading and the next one: the lines after `$`, the `sh` blocks, or those within sentences.
 *
 * @param {string} page
 * @param {string} heading
 * @param {keyof typeof patterns} kind
 * @returns {string[]}
 */
export function commandsIn(page, heading, kind = 'console') {
  const section = sectionOf(page, heading);
  const commands = section?.match(patterns[kind]) ?? assert.fail(`${page}.md has no commands under "${heading}"`);
  return commands.map((command) => command.trim());
}

export class Operator {
  /** The checkout from which servers start. The command `synod` is always today's. */
  installed = repository;
  /** Whether the command `synod` connects with the admin's certificate. */
  usesTls = true;
  /** The latest process of each server. @type {Map<string, Server>} */
  #servers = new Map();
  /** @type {Server[]} */
  #everStarted = [];
  #isClosed = false;
  #program;
  #addresses;

  /**
   * @param {string} directory where the commands run
   * @param {string} program the folder in apps/ that takes the place of the examples' `kv-server`
   * @param {Map<string, string>} addresses a free address for each one in the manual
   */
  constructor(directory, program, addresses = new Map()) {
    this.directory = directory;
    this.#program = program;
    this.#addresses = addresses;
  }

  /** @param {string[]} commands */
  async follow(commands) {
    for (const command of commands) {
      const line = this.#adapt(command);
      const [, flags, id] = /^synod-kv-server (.*) & (S\d)=\$!$/.exec(line) ?? [];
      if (flags && id) this.start(id, flags.split(' '));
      else if (line.startsWith('kill ')) await this.stop(line.match(/S\d/g) ?? []);
      // The examples' own reads and writes suit only the store. The test's writer takes their place.
      else if (!line.startsWith('synod kv ')) await this.run(line);
    }
  }

  /** Runs a line of shell, which must exit with 0, and returns what it has printed. @param {string} line */
  async run(line) {
    const { failure, stdout } = await this.attempt(line);
    if (failure) assert.fail(failure);
    return stdout;
  }

  /** Runs a line of shell. `failure` is empty if it has exited with 0. @param {string} line */
  async attempt(line) {
    const admin = { SYNOD_CA: 'certs/ca.pem', SYNOD_CERT: 'certs/admin.pem', SYNOD_KEY: 'certs/admin.key' };
    const programs = { NODE: process.execPath, CLI: join(repository, 'apps/cli/bin/synod.js') };
    const env = { ...process.env, ...(this.usesTls ? admin : {}), ...programs };
    const script = `synod() { "$NODE" "$CLI" "$@"; }\n${line}`;
    return promisify(execFile)('sh', ['-ec', script], { cwd: this.directory, env, timeout: longestCommandMs }).then(
      ({ stdout }) => ({ failure: '', stdout }),
      (error) => ({ failure: `${line}\n${error.stdout}${error.stderr}`, stdout: String(error.stdout) }),
    );
  }

  /** Repeats a command until it exits with 0. @param {string} command */
  async repeat(command) {
    await this.waitOut(command, async () => (await this.attempt(command)).failure);
  }

  /**
   * Waits until `findProblem` returns an empty text. Fails at once if a server exits by itself.
   *
   * @param {string} what
   * @param {() => string | Promise<string>} findProblem
   */
  async waitOut(what, findProblem) {
    let problem = '';
    const isSolved = async () => {
      this.assertNoExit();
      problem = await findProblem();
      return problem === '';
    };
    await until(isSolved, what, { timeoutMs: 90_000 }).catch((error) => assert.fail(`${error}\n${problem}`));
  }

  /** Fails if a server has exited by itself. */
  assertNoExit() {
    const exits = this.unexpectedExits();
    if (exits !== '') assert.fail(exits);
  }

  /** The last output of each server that has exited by itself. Empty if none has. */
  unexpectedExits() {
    const exited = this.#everStarted.filter((server) => !server.mayExit && hasExited(server));
    return exited
      .map(
        ({ id, child, output }) =>
          `${id} exited by itself with ${child.exitCode ?? child.signalCode}: ${tailOf(output)}`,
      )
      .join('\n');
  }

  /** Starts a server, with the lasting flags that it had besides those given. @param {string} id @param {string[]} given */
  start(id, given) {
    assert.ok(!this.#isClosed, `${id} cannot start, because the test is over`);
    const before = this.#servers.get(id)?.flags ?? [];
    const flags = [...given, ...lastingFlags.filter((flag) => before.includes(flag) && !given.includes(flag))];
    const bin = join(this.installed, 'apps', this.#program, 'bin', `synod-${this.#program}.js`);
    const child = spawn(process.execPath, [bin, ...flags], {
      cwd: this.directory,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    const server = { id, child, closed: once(child, 'close'), flags, output: '', mayExit: false };
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (server.output += text));
    this.#servers.set(id, server);
    this.#everStarted.push(server);
  }

  /** Starts a stopped server with the flags that it had. @param {string} id */
  startAgain(id) {
    this.start(id, this.#servers.get(id)?.flags ?? []);
  }

  /** Waits until a server's present process has logged a text. @param {string} id @param {string} text */
  async untilLogged(id, text) {
    const server = this.#serverOf(id);
    const findProblem = () => (server.output.includes(text) ? '' : `${id}: ${tailOf(server.output)}`);
    await this.waitOut(`${id} has logged ${text}`, findProblem);
  }

  /** @param {string[]} ids @param {NodeJS.Signals} signal */
  async stop(ids, signal = 'SIGTERM') {
    const servers = ids.flatMap((id) => this.#servers.get(id) ?? []);
    const running = servers.filter((server) => !hasExited(server));
    for (const server of running) {
      server.mayExit = true;
      server.child.kill(signal);
    }
    for (const { closed } of servers) await closed;
  }

  /** Lets a stopped server start without its lasting flags. @param {string} id */
  forgetFlags(id) {
    this.#servers.delete(id);
  }

  /**
   * Follows a runbook after which the cluster refuses a server's present process, and waits until that has exited.
   *
   * @param {string} id
   * @param {() => Promise<unknown>} runbook
   */
  async expectRefusal(id, runbook) {
    const server = this.#serverOf(id);
    server.mayExit = true;
    await runbook();
    const findProblem = () => (hasExited(server) ? '' : `${id}: ${tailOf(server.output)}`);
    await this.waitOut(`the refused ${id} has exited`, findProblem);
    assert.equal(server.child.exitCode, refusedExitCode, `the refused ${id}: ${tailOf(server.output)}`);
  }

  /** Follows a runbook while the present processes of some servers hang. @param {string[]} ids @param {() => Promise<unknown>} runbook */
  async whileFrozen(ids, runbook) {
    const servers = ids.map((id) => this.#serverOf(id));
    for (const { child } of servers) child.kill('SIGSTOP');
    await runbook();
    for (const { child } of servers) child.kill('SIGCONT');
  }

  /** Kills all servers, and starts no further one. */
  async close() {
    this.#isClosed = true;
    for (const { child } of this.#everStarted) child.kill('SIGKILL');
    for (const { closed } of this.#everStarted) await closed;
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

  /** @param {string} id */
  #serverOf(id) {
    return this.#servers.get(id) ?? assert.fail(`${id} has never started`);
  }
}

/** @param {Server} server */
function hasExited({ child }) {
  return child.exitCode !== null || child.signalCode !== null;
}

/** @param {string} output */
function tailOf(output) {
  return output.trim().split('\n').slice(-3).join('\n');
}
