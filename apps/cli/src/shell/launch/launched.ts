/** Set for a process that another one launched to show the terminal interface. */
export const launchedVariable = 'SYNOD_LAUNCHED';

/** What the launching process must know to clean up after this one. */
export interface Told {
  /** A temporary directory to remove when this process exits; null for none. */
  readonly temporary?: string | null;
  /** The terminal UI is on the screen. */
  readonly hasScreen?: boolean;
}

/** Notifies the launching process, if there is one. */
export function tellLauncher(told: Told): void {
  if (isLaunched()) process.send?.(told, undefined, undefined, () => {}); // it may have exited
}

/**
 * Calls `listener` when the launching process forwards a signal or exits, or when the terminal is lost. Does not keep
 * this process alive.
 */
export function onLauncher(tell: (what: string) => void): void {
  if (!isLaunched()) return;
  process.on('message', ({ signal }: { readonly signal: NodeJS.Signals }) => tell(signal));
  process.on('disconnect', () => tell('the exit of its parent process'));
  // Without its parent, this process is no longer part of a shell job, and reading the terminal fails with EIO.
  process.stdin.on('error', () => tell('the loss of its terminal'));
  process.channel?.unref();
}

function isLaunched(): boolean {
  return process.env[launchedVariable] !== undefined && process.connected;
}
