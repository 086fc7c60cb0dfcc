import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** The processes of one browser, which have a temporary home. */
export class Programs {
  readonly home = mkdtempSync(join(tmpdir(), 'synod-browser-'));
  readonly #children: ChildProcess[] = [];

  /** A browser starts processes of its own, so each program leads a process group, which `stop` ends as a whole. */
  start(program: string, args: readonly string[], env: NodeJS.ProcessEnv = {}): ChildProcess {
    const child = spawn(program, args, {
      detached: true,
      stdio: ['ignore', 'pipe', 'ignore'],
      env: { ...process.env, HOME: this.home, ...env },
    });
    child.stdout.resume();
    this.#children.push(child);
    return child;
  }

  async stop(): Promise<void> {
    for (const child of this.#children.splice(0).toReversed()) {
      const isRunning = child.exitCode === null && child.signalCode === null;
      if (!isRunning) continue;
      const exited = once(child, 'exit');
      process.kill(-child.pid!, 'SIGTERM');
      await exited;
    }
    await rm(this.home, { recursive: true, force: true, maxRetries: 5 });
  }
}
