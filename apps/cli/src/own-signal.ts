import { constants } from 'node:os';

/** The exit code that a shell reports for a process that the signal has ended. */
export function signalExitCode(signal: NodeJS.Signals): number {
  return 128 + constants.signals[signal];
}

/**
 * Sends a signal to this process: its listeners run, and if there are none, the process ends. Windows cannot send signals.
 * There, `process.kill` ends the process without running any listener, and throws for SIGHUP.
 */
export function raiseSignal(signal: NodeJS.Signals, platform: NodeJS.Platform = process.platform): void {
  if (platform !== 'win32') {
    process.kill(process.pid, signal);
    return;
  }
  const hasListeners = process.emit(signal, signal);
  if (!hasListeners) process.exit(signalExitCode(signal));
}
