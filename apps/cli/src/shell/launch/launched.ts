/** Set for a process that another one launched to show the terminal interface. */
export const launchedVariable = 'SYNOD_LAUNCHED';

/** What the launching process must know to clean up after this one. */
export interface CleanupState {
  /** A temporary directory to remove when this process exits; null for none. */
  readonly temporary?: string | null;
  /** The terminal UI is on the screen. */
  readonly hasScreen?: boolean;
}

/** Notifies the launching process, if there is one. */
export function notifyLauncher(state: CleanupState): void {
  if (isLaunched()) process.send?.(state, undefined, undefined, () => {}); // it may have exited
}

/**
 * Calls `listener` when the launching process forwards a signal or exits, or when the terminal is lost. Does not keep
 * this process alive.
 */
export function onLauncher(listener: (what: string) => void): void {
  if (!isLaunched()) return;
  process.on('message', ({ signal }: { readonly signal: NodeJS.Signals }) => listener(signal));
  process.on('disconnect', () => listener('the exit of its parent process'));
  // Without its parent, this process is no longer part of a shell job, and reading the terminal fails with EIO.
  process.stdin.on('error', () => listener('the loss of its terminal'));
  process.channel?.unref();
}

function isLaunched(): boolean {
  return process.env[launchedVariable] !== undefined && process.connected;
}
