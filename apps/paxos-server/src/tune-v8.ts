import { setFlagsFromString } from 'node:v8';

/**
 * Outcomes wait in memory for the next checkpoint, which V8 takes for a reason to mark all of a small heap every few seconds, and to
 * compile the path of a transfer anew whenever it changes its mind about how long they live.
 */
const collectorFlags = ['--heap-growing-percent=200', '--no-allocation-site-pretenuring'];

/** The collector flags to set, except those that the operator passed to Node in `execArgv`. */
export function flagsFor(execArgv: readonly string[]): string[] {
  const named = new Set(execArgv.map(nameOf));
  return collectorFlags.filter((flag) => !named.has(nameOf(flag)));
}

/** For a process that is this server's alone. */
export function tuneV8(): void {
  for (const flag of flagsFor(process.execArgv)) setFlagsFromString(flag);
}

function nameOf(flag: string): string {
  return flag.replaceAll('_', '-').replace(/^--(no-?)?|=.*/g, '');
}
