import { setTimeout as sleep } from 'node:timers/promises';
import { silenceGrpcLog } from '@synod/rpc/server';
import { escapeControls } from '@synod/kernel';
import { enableProcessMetrics } from '../observation/process-metrics.js';
import type { RunningServer } from '../running-server.js';
import { exitCodeOf, exitCodes } from './exit-codes.js';

interface ServerProcess extends Pick<RunningServer, 'ended' | 'stop' | 'fail'> {
  /** @internal */
  warn?(kind: string, message: string): void;
}

const hangUpMessage = 'SIGHUP stops this server. It needs no signal to reload its certificates or to rotate its log';
/**
 * The SIGHUP listeners that this module has added, one for each server in the process, to tell them from the program's
 * own.
 */
const ownHangUpListeners = new WeakSet<object>();

/** How long a failed server may take to finish its writes and close, in milliseconds. */
const closeAfterFailureMs = 1000;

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
      if (isStopping) process.exit(exitCodes.other);
      isStopping = true;
      void whenStarted.then((server) => server?.stop());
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
      return server?.stop();
    });
  }
  process.on('uncaughtException', (error) => {
    if (running) return running.fail(error);
    say(program, error);
    process.exit(exitCodes.other);
  });
}

function say(program: string, error: unknown): void {
  const message = error instanceof Error ? error.message : String(error);
  process.stderr.write(`${program}: ${escapeControls(message.replace(/\s*[\r\n]+\s*/g, ' '))}\n`);
}
