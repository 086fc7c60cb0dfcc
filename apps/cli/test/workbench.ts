import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { closeSync, openSync, readdirSync, readFileSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { until } from '@synod/kernel/testing';
import { Pty, type PtyOptions } from '@synod/pty';
import { logWithoutTimes } from './without-times.js';

const bin = fileURLToPath(new URL('../bin/synod.js', import.meta.url));

export interface Exit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

/** A temporary folder in which a test runs the real `synod`, and which leaves nothing behind. */
export class Workbench {
  readonly folder: string;
  readonly #started: Synod[] = [];
  readonly #opened: Pty[] = [];

  static async make(): Promise<Workbench> {
    return new Workbench(await mkdtemp(join(tmpdir(), 'synod-cli-')));
  }

  private constructor(folder: string) {
    this.folder = folder;
  }

  write(name: string, text: string): Promise<void> {
    return writeFile(resolve(this.folder, name), text);
  }

  remove(name: string): Promise<void> {
    return rm(join(this.folder, name));
  }

  read(name: string): string {
    return readFileSync(join(this.folder, name), 'utf8');
  }

  /** The sorted names in the folder, including any temporary data that a cluster left. */
  files(): string[] {
    return readdirSync(this.folder).sort();
  }

  /** All output logs, in order of their names. */
  logs(): string[] {
    const names = this.files().filter((name) => name.startsWith('output_'));
    return names.map((name) => logWithoutTimes(join(this.folder, name)));
  }

  start(...args: readonly string[]): Synod {
    return this.#start(args, 'pipe');
  }

  /** As `start`, with `/dev/null` for input. With `w` it is not readable, as under `nohup`. */
  startUnattended(flags: 'r' | 'w', ...args: readonly string[]): Synod {
    const input = openSync('/dev/null', flags);
    try {
      return this.#start(args, input);
    } finally {
      closeSync(input);
    }
  }

  #start(args: readonly string[], input: 'pipe' | number): Synod {
    const synod = new Synod(args, this.folder, input);
    this.#started.push(synod);
    return synod;
  }

  /**
   * Runs on its own terminal, in a shell that then prints the exit code and the terminal settings, and waits for Enter.
   */
  open(...args: readonly string[]): Pty {
    return this.openOn({}, ...args);
  }

  /** As `open`, on a terminal of another size, or with more in its environment. */
  openOn(terminal: Pick<PtyOptions, 'columns' | 'rows' | 'env'>, ...args: readonly string[]): Pty {
    return this.openShell(terminal, ['synod', ...args.map((word) => `'${word}'`)].join(' '));
  }

  /** Opens bash with job control and the prompt `shell>`. Its command `synod` is what is tested. */
  async openInteractiveShell(terminal: Pick<PtyOptions, 'columns' | 'rows'>): Promise<Pty> {
    await this.write('bashrc', `PS1='shell> '; unset HISTFILE; alias synod="'${process.execPath}' '${bin}'"`);
    const env = { TMPDIR: this.folder, XDG_STATE_HOME: join(this.folder, 'state') };
    const pty = new Pty('bash', ['--rcfile', 'bashrc'], { ...terminal, directory: this.folder, env });
    this.#opened.push(pty);
    await pty.shows('shell>');
    return pty;
  }

  /** As `open`, for a command line in which `synod` is what is tested. */
  openShell(terminal: Pick<PtyOptions, 'columns' | 'rows' | 'env'>, command: string): Pty {
    const env = { TMPDIR: this.folder, XDG_STATE_HOME: join(this.folder, 'state'), ...terminal.env };
    const synod = `synod() { '${process.execPath}' '${bin}' "$@"; }`;
    // The shell waits at the end, because output that is still unread would be lost when it exits.
    const script = `${synod}; ${command}; echo "code $?"; stty -a; read -r _`;
    const pty = new Pty('sh', ['-c', script], { ...terminal, directory: this.folder, env });
    this.#opened.push(pty);
    return pty;
  }

  /** Runs to the end, with nothing to read. */
  async run(...args: readonly string[]): Promise<Exit & { readonly stdout: string; readonly stderr: string }> {
    const synod = this.start(...args);
    synod.end();
    const exit = await synod.exit;
    return { ...exit, stdout: synod.stdout, stderr: synod.stderr };
  }

  /** Ids of the server processes that run on data of this folder. */
  servers(): number[] {
    return this.#serverProcesses().map(({ pid }) => pid);
  }

  /** Id of the process of one of them. */
  server(id: string): number {
    const ofServer = this.#serverProcesses().find(({ args }) => args.includes(`/${id} `));
    if (!ofServer) throw new Error(`no process of ${id} runs`);
    return ofServer.pid;
  }

  /** Id of the process that started the servers. */
  keeper(): number {
    return parentOf(this.servers()[0]!);
  }

  /** Id of the launcher of that process, when it runs on a terminal. */
  launcher(): number {
    return parentOf(this.keeper());
  }

  #serverProcesses(): readonly Process[] {
    const ofThisFolder = ({ args }: Process) =>
      /synod-(paxos|register|kv)-server|replica-host/.test(args) && args.includes(this.folder);
    return processes().filter(ofThisFolder);
  }

  /** Waits until no server is left: the children of a process that was killed are gone a moment later. */
  async untilNoServers(): Promise<void> {
    await until(() => this.servers().length === 0);
  }

  /** Ends whatever still runs, and removes the folder. */
  async close(): Promise<void> {
    for (const synod of this.#started) await synod.kill('SIGKILL');
    for (const pty of this.#opened) pty.kill();
    for (const pid of this.servers()) process.kill(pid, 'SIGKILL');
    await rm(this.folder, { recursive: true, force: true, maxRetries: 5 });
  }
}

/** One `synod` command that runs, or has run. */
export class Synod {
  stdout = '';
  stderr = '';
  readonly exit: Promise<Exit>;
  readonly #child: ChildProcess;
  readonly #waiting = new Set<() => void>();
  #questions = 0;
  #ended: Exit | undefined;

  /** `input`: a descriptor, or a pipe for `type`. */
  constructor(args: readonly string[], folder: string, input: 'pipe' | number) {
    // Clusters without --data keep theirs in the folder too.
    const env = { ...process.env, TMPDIR: folder };
    this.#child = spawn(process.execPath, [bin, ...args], { cwd: folder, env, stdio: [input, 'pipe', 'pipe'] });
    this.#child.stdout!.setEncoding('utf8').on('data', (text: string) => this.#took('stdout', text));
    this.#child.stderr!.setEncoding('utf8').on('data', (text: string) => this.#took('stderr', text));
    this.#child.stdin?.on('error', () => {}); // it may have ended already
    this.exit = new Promise((resolve) => {
      this.#child.once('close', (code, signal) => {
        this.#ended = { code, signal };
        resolve(this.#ended);
        for (const check of [...this.#waiting]) check();
      });
    });
  }

  /** Types one line. */
  type(line: string): void {
    this.#child.stdin!.write(`${line}\n`);
  }

  /** The input ends here. */
  end(): void {
    this.#child.stdin!.end();
  }

  /** Closes the other end of stdout. */
  stopReading(): void {
    this.#child.stdout!.destroy();
  }

  /** Types a line and returns what is shown for it, without the line. A command that does not exist marks the end. */
  async ask(line: string): Promise<string> {
    const mark = `mark${++this.#questions}`;
    const from = this.stdout.length;
    this.type(line);
    this.type(mark);
    await this.shows(`unknown command "${mark}"`);
    const shown = this.stdout.slice(from);
    return shown.slice(shown.indexOf(`> ${line}\n`) + `> ${line}\n`.length, shown.indexOf(`> ${mark}\n`)).trimEnd();
  }

  /** Resolves when stdout, or stderr, holds `text`; rejects if the command ends without. */
  async shows(text: string, stream: 'stdout' | 'stderr' = 'stdout'): Promise<void> {
    while (!this[stream].includes(text)) {
      const { code, signal } = this.#ended ?? {};
      if (this.#ended) throw new Error(`ended (${code ?? signal}) without ${text}: ${this.stdout}${this.stderr}`);
      await new Promise<void>((resolve) => {
        const check = () => {
          this.#waiting.delete(check);
          resolve();
        };
        this.#waiting.add(check);
      });
    }
  }

  kill(signal: NodeJS.Signals): Promise<Exit> {
    this.#child.kill(signal);
    return this.exit;
  }

  #took(stream: 'stdout' | 'stderr', text: string): void {
    this[stream] += text;
    for (const check of [...this.#waiting]) check();
  }
}

interface Process {
  readonly pid: number;
  /** Its command line. */
  readonly args: string;
}

function parentOf(pid: number): number {
  return Number(execFileSync('ps', ['-o', 'ppid=', '-p', String(pid)], { encoding: 'utf8' }));
}

function processes(): Process[] {
  if (process.platform !== 'linux') {
    const lines = execFileSync('ps', ['-axww', '-o', 'pid=,args='], { encoding: 'utf8' }).trim().split('\n');
    return lines.map((line) => ({ pid: Number.parseInt(line), args: line }));
  }
  const pids = readdirSync('/proc').filter((name) => /^\d+$/.test(name));
  return pids.flatMap((pid) => {
    try {
      return { pid: Number(pid), args: readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ') };
    } catch {
      return []; // it ended meanwhile
    }
  });
}
