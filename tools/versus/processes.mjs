// Processes that a comparison starts: on loopback, each ended by its own id, none outlives this program.
import { spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { accessSync, constants } from 'node:fs';
import { createServer } from 'node:net';
import { availableParallelism } from 'node:os';
import { delimiter, join } from 'node:path';

/** Runs until `stop`. */
export class Service {
  #command;
  #child;
  #exited;
  #output = '';

  constructor(command, args, options = {}) {
    this.#command = [command, ...args].join(' ');
    this.#child = spawn('setpriv', ['--pdeathsig', 'KILL', '--', command, ...args], {
      cwd: options.cwd,
      env: { ...process.env, ...options.env },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      stream.on('data', (text) => (this.#output = (this.#output + text).slice(-2000)));
    }
    this.#exited = new Promise((resolve) => {
      this.#child.once('error', (error) => resolve(`could not be started: ${error.message}`));
      this.#child.once('exit', (code, signal) => resolve(`ended with ${signal ?? code}: ${this.#output}`));
    });
  }

  get pid() {
    return this.#child.pid;
  }

  /** Rejects if it ends before `ready` resolves. */
  async until(ready) {
    const ended = this.#exited.then((how) => {
      throw new Error(`${this.#command} ${how}`);
    });
    await Promise.race([ready, ended]);
  }

  async stop(signal = 'SIGTERM') {
    if (this.#child.exitCode === null && this.#child.signalCode === null) this.#child.kill(signal);
    const timer = setTimeout(() => this.#child.kill('SIGKILL'), 10_000);
    await this.#exited;
    clearTimeout(timer);
  }
}

/**
 * Keeps each of these, with all its threads, to one core, in turn, as `synod bench --pin` does with Synod's. Who waits for
 * others over loopback is woken on their core otherwise, while another one idles. Those that are left over when every core
 * has as many go where there is time.
 */
export async function keepToCores(processes) {
  const cores = availableParallelism();
  const kept = processes.slice(0, processes.length - (processes.length % cores));
  for (const [i, { pid }] of kept.entries()) {
    await run('taskset', ['--all-tasks', '--cpu-list', '--pid', String(i % cores), String(pid)]);
  }
}

/** Runs a command to its end. Rejects with what it said if it fails; resolves with what it printed. */
export function run(command, args) {
  return new Promise((resolve, reject) => {
    const child = spawn(command, args, { stdio: ['ignore', 'pipe', 'pipe'] });
    let stdout = '';
    let stderr = '';
    child.stdout.on('data', (text) => (stdout += text));
    child.stderr.on('data', (text) => (stderr += text));
    child.once('error', reject);
    child.once('close', (code) => {
      if (code === 0) resolve(stdout);
      else reject(new Error(`${[command, ...args].join(' ')} ended with ${code}: ${(stderr || stdout).slice(-2000)}`));
    });
  });
}

/** Below those that the system gives to outgoing connections, one of which could take a port before a server does. */
const lowestPort = 10_000;
const highestPort = 32_767;

/** Ports of the loopback interface that nobody listens on right now. */
export async function freePorts(count) {
  const ports = new Set();
  while (ports.size < count) {
    const port = randomInt(lowestPort, highestPort + 1);
    if (await isFree(port)) ports.add(port);
  }
  return [...ports];
}

function isFree(port) {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
  });
}

/** Where a program is; undefined: not installed. */
export function findProgram(name) {
  const files = (process.env.PATH ?? '').split(delimiter).map((folder) => join(folder, name));
  return files.find((file) => {
    try {
      accessSync(file, constants.X_OK);
      return true;
    } catch {
      return false;
    }
  });
}
