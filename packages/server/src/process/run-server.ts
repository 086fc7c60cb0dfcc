import { setTimeout as sleep } from 'node:timers/promises';
import { silenceGrpcLog } from '@synod/rpc/server';
import { escapeControls } from '@synod/kernel';
import { enableProcessMetrics } from '../observation/process-metrics.js';
import type { RunningServer } from '../running-server.js';
import { exitCodeOf, exitCodes } from './exit-codes.js';

interface ServerProcess extends Pick<RunningServer, 'ended' | 'stop' | 'fail'> {
  /** @internal */
  warn?(kind: string, message: string): void;
  /** @internal */
  readonly diskProblem?: string | undefined;
}

const hangUpMessage = 'SIGHUP stops this server. It needs no signal to reload its certificates or to rotate its log';
/**
 * The SIGHUP listeners that this module has added, one for each server in the process, to tell them from the program's
 * own.
 */
const ownHangUpListeners = new WeakSet<object>();

/** How long a failed server may take to finish its writes and close, in milliseconds. */
const closeAfterFailureMs = 1000;
/** How often a stopping server is asked whether its disk holds it up, in milliseconds. */
const diskCheckMs = 250;

/**
 * Runs the process of one server until it ends, and handles its signals and uncaught errors. `start` returns undefined
 * if there is nothing to run, as for `--help`. Returns the exit code; a failure is printed in one line on stderr, after
 * the name of the program. SIGHUP is left to the program if that has a handler for it.
 */
export async function runServer(program: string, start: () => Promise<ServerProcess | undefined>): Promise<number> {
  silenceGrpcLog(); // it would print a failure to bind a second time
  enableProcessMetrics();
  try {
    const started = start();
    endWithProcess(program, started);
    const server = await started;
    const failure = await server?.ended;
    if (failure) {
      // Give the server a moment to close. It may still be storing a record of the failure, such as that its disk has
      // lost writes.
      await Promise.race([server?.stop(), sleep(closeAfterFailureMs)]);
      sayIfDiskHangs(program, server);
      throw failure;
    }
    return exitCodes.stopped;
  } catch (error) {
    say(program, error);
    return exitCodeOf(error);
  }
}

/**
 * Installs the process's handlers. A first SIGINT or SIGTERM stops the server gracefully, and a second one exits at
 * once. An uncaught error makes the server fail.
 */
function endWithProcess(program: string, started: Promise<ServerProcess | undefined>): void {
  let running: ServerProcess | undefined;
  let isStopping = false;
  const whenStarted = started.then(
    (server) => (running = server),
    () => undefined, // runServer reports the error
  );
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    process.on(signal, () => {
      if (isStopping) {
        // The exit waits for any thread that is in a call to the disk, and nothing can be printed by then.
        if (!sayIfDiskHangs(program, running)) say(program, 'exits at once, unless a call to its disk hangs');
        process.exit(exitCodes.other);
      }
      isStopping = true;
      void whenStarted.then((server) => server && stopGracefully(program, server));
    });
  }
  // Prepend the listener, so that it can still see a handler that the program has added with `once`, which is removed
  // when it runs.
  process.prependListener('SIGHUP', onHangUp);
  ownHangUpListeners.add(onHangUp);
  function onHangUp(): void {
    // A program with a handler of its own uses the signal for something else, such as reopening its log.
    if (process.listeners('SIGHUP').some((listener) => !ownHangUpListeners.has(listener))) return;
    // Ignore a repeated SIGHUP instead of exiting at once, because both the shell and the system send one when a
    // terminal closes.
    if (isStopping) return;
    isStopping = true;
    void whenStarted.then((server) => {
      server?.warn?.('server-hung-up', hangUpMessage);
      return server && stopGracefully(program, server);
    });
  }
  process.on('uncaughtException', (error) => {
    if (running) return running.fail(error);
    say(program, error);
    process.exit(exitCodes.other);
  });
}

/** Stops the server, and says once if its disk holds that up. */
async function stopGracefully(program: string, server: ServerProcess): Promise<void> {
  // The first check precedes the stop, whose line in the log may block on the same disk.
  let isSaid = sayIfDiskHangs(program, server);
  const timer = setInterval(() => (isSaid ||= sayIfDiskHangs(program, server)), diskCheckMs).unref();
  try {
    await server.stop();
  } finally {
    clearInterval(timer);
  }
}

/** Returns whether the disk hangs. The message goes to stderr, because the log is on that disk. */
function sayIfDiskHangs(program: string, server: ServerProcess | undefined): boolean {
  const problem = server?.diskProblem;
  if (problem === undefined) return false;
  say(program, `cannot stop until its disk responds: ${problem}. SIGKILL loses no acknowledged write`);
  return true;
}

function say(program: string, error: unknown): void {
  const message = error instanceof Error ? error.message : String(error);
  process.stderr.write(`${program}: ${escapeControls(message.replace(/\s*[\r\n]+\s*/g, ' '))}\n`);
}
