import { setFlagsFromString } from 'node:v8';

/**
 * Outcomes stay in memory until the next checkpoint. By default, that makes V8 mark its whole small heap every few
 * seconds, and recompile the transfer path whenever its estimate of their lifetime changes.
 */
const collectorFlags = ['--heap-growing-percent=200', '--no-allocation-site-pretenuring'];

/** The collector flags to set, except those that the operator passed to Node in `execArgv`. */
export function flagsFor(execArgv: readonly string[]): string[] {
  const named = new Set(execArgv.map(nameOf));
  return collectorFlags.filter((flag) => !named.has(nameOf(flag)));
}

/** Sets process-wide flags, so call it only if the process runs nothing but this server. */
export function tuneV8(): void {
  for (const flag of flagsFor(process.execArgv)) setFlagsFromString(flag);
}

function nameOf(flag: string): string {
  return flag.replaceAll('_', '-').replace(/^--(no-?)?|=.*/g, '');
}
