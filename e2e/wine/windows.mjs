// A Windows of its own under Wine, in which the tests run Node programs.
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { findProgram } from '@synod/server/internal/subprocess';
import { debianPackages, unpack } from '../support/debian.mjs';

/** @import { AddressInfo, Socket } from 'node:net' */
/** @import { Report, Request } from './agent.mjs' */
/** @typedef {{ wine: string, wineserver: string, env: Record<string, string> }} WinePrograms */

const installedWine = findProgram('wine');
const winePackages = installedWine ? undefined : debianPackages(['wine', 'wine64', 'libwine', 'libz-mingw-w64']);
const agentPath = fileURLToPath(new URL('agent.mjs', import.meta.url));

/** Whether Wine is installed, or available from Debian's packages. */
export const hasWine = installedWine !== undefined || winePackages !== undefined;

/**
 * @param {string} root a new folder, into which Wine is unpacked unless it is installed
 * @returns {WinePrograms}
 */
function winePrograms(root) {
  if (installedWine) return { wine: installedWine, wineserver: 'wineserver', env: {} };
  unpack(winePackages ?? [], root);
  addZlib(root);
  // Debian's commands are scripts with absolute paths, so the programs behind them take their place.
  const wine = join(root, 'usr/lib/wine/wine64');
  const wineserver = join(root, 'usr/lib/wine/wineserver');
  renameSync(`${wineserver}64`, wineserver);
  const libraries = ['usr/lib/x86_64-linux-gnu', 'lib/x86_64-linux-gnu'].map((folder) => join(root, folder));
  return { wine, wineserver, env: { WINELOADER: wine, LD_LIBRARY_PATH: libraries.join(':') } };
}

/**
 * Does what the installation script of Debian's libwine does: it gives Wine a zlib1.dll, marked as one of its own.
 *
 * @param {string} root where the packages are unpacked
 */
function addZlib(root) {
  const library = readFileSync(join(root, 'usr/x86_64-w64-mingw32/lib/zlib1.dll'));
  library.write('Wine builtin DLL'.padEnd(32, '\0'), 64);
  writeFileSync(join(root, 'usr/lib/x86_64-linux-gnu/wine/x86_64-windows/zlib1.dll'), library);
}

/** A Wine prefix: a drive C:, and the processes that use it. */
export class Wine {
  /** The path of C:\ on Linux. */
  driveC;
  #programs;
  #env;

  /** @param {string} folder for all its files */
  constructor(folder) {
    const prefix = join(folder, 'prefix');
    this.driveC = join(prefix, 'drive_c');
    this.#programs = winePrograms(join(folder, 'debian'));
    this.#env = {
      ...process.env,
      ...this.#programs.env,
      WINEPREFIX: prefix,
      WINEDEBUG: '-all',
      // Neither ask for Mono and Gecko, nor add entries to the user's menus.
      WINEDLLOVERRIDES: 'mscoree,mshtml,winemenubuilder.exe=',
      LC_ALL: 'C.UTF-8',
      // These name files of Linux.
      NODE_OPTIONS: undefined,
      NODE_EXTRA_CA_CERTS: undefined,
    };
  }

  /** Creates the prefix, as a version of Windows that Node accepts. */
  async create() {
    await once(this.#spawn(['winecfg', '-v', 'win10']), 'exit');
    await this.#wineserver('--wait');
  }

  /**
   * Starts the agent on a Windows build of Node.
   *
   * @param {string} node the path of node.exe
   */
  async startNode(node) {
    const server = createServer().listen(0, '127.0.0.1');
    try {
      await once(server, 'listening');
      const { port } = /** @type {AddressInfo} */ (server.address());
      const agent = this.#spawn([node, `Z:${agentPath}`, String(port)]);
      /** @type {Socket} */
      const connection = await new Promise((resolve, reject) => {
        server.once('connection', resolve);
        agent.once('exit', (code) => reject(new Error(`${node} ended under Wine with ${code}`)));
      });
      return new WindowsNode(connection);
    } finally {
      server.close();
    }
  }

  /** Ends all processes of this prefix, and of no other. */
  async stop() {
    await this.#wineserver('--kill').catch(() => {}); // it fails if none is running
    await this.#wineserver('--wait');
  }

  /** @param {string[]} args */
  #spawn(args) {
    return spawn(this.#programs.wine, args, { env: this.#env, stdio: 'ignore' });
  }

  /** @param {string} flag */
  #wineserver(flag) {
    return promisify(execFile)(this.#programs.wineserver, [flag], { env: this.#env });
  }
}

/** Runs programs on one Windows build of Node, through its agent. */
export class WindowsNode {
  #connection;
  /** @type {WindowsProgram[]} by id */
  #programs = [];

  /** @param {Socket} connection to the agent */
  constructor(connection) {
    this.#connection = connection;
    createInterface({ input: connection }).on('line', (line) => {
      /** @type {Report} */
      const report = JSON.parse(line);
      this.#programs[report.id]?.receive(report);
    });
  }

  /**
   * @param {string[]} args of Node
   * @param {string} folder the current directory, as Windows names it
   */
  start(args, folder) {
    const id = this.#programs.length;
    const program = new WindowsProgram((type) => this.#send({ type, id }));
    this.#programs.push(program);
    this.#send({ type: 'start', id, args, folder });
    return program;
  }

  /** Kills the programs that still run. */
  async killAll() {
    await Promise.all(this.#programs.map((program) => program.kill()));
  }

  close() {
    this.#connection.end();
  }

  /** @param {Request} request */
  #send(request) {
    this.#connection.write(`${JSON.stringify(request)}\n`);
  }
}

export class WindowsProgram {
  stdout = '';
  stderr = '';
  /** @type {Promise<number | null>} Its exit code, once all its output has arrived. Null after `kill`. */
  exit;
  /** @type {(code: number | null) => void} */
  #resolveExit = () => {};
  #ask;

  /** @param {(type: 'end-input' | 'kill') => void} ask sends a request about this program to the agent */
  constructor(ask) {
    this.#ask = ask;
    this.exit = new Promise((resolve) => (this.#resolveExit = resolve));
  }

  /** @param {Report} report */
  receive(report) {
    if (report.type === 'exit') this.#resolveExit(report.code);
    else this[report.type] += report.text;
  }

  /** Ends its input, and waits for its exit. */
  async finish() {
    this.#ask('end-input');
    const code = await this.exit;
    return { code, stdout: this.stdout, stderr: this.stderr };
  }

  async kill() {
    this.#ask('kill');
    await this.exit;
  }
}
