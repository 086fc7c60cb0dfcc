// V8's flags belong to the whole process, so only a command that runs nothing but its server may set them.
import { setFlagsFromString } from 'node:v8';

/**
 * The V8 flags for a ledger server, which keeps the outcomes of transfers in memory until the next checkpoint. With the
 * default flags, V8 then marks its whole small heap every few seconds, and recompiles the code for transfers whenever
 * its estimate of those objects' lifetime changes.
 */
export const ledgerFlags: readonly string[] = ['--heap-growing-percent=200', '--no-allocation-site-pretenuring'];

/** Leaves out the flags that the operator passed to Node in `execArgv`. */
export function flagsToSet(flags: readonly string[], execArgv: readonly string[]): string[] {
  const named = new Set(execArgv.map(nameOf));
  return flags.filter((flag) => !named.has(nameOf(flag)));
}

export function tuneV8(flags: readonly string[]): void {
  for (const flag of flagsToSet(flags, process.execArgv)) setFlagsFromString(flag);
}

function nameOf(flag: string): string {
  return flag.replaceAll('_', '-').replace(/^--(no-?)?|=.*/g, '');
}
