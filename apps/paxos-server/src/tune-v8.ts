import { setFlagsFromString } from 'node:v8';

/**
 * Outcomes wait in memory for the next checkpoint, which V8 takes for a reason to mark all of a small heap every few seconds, and to
 * compile the path of a transfer anew whenever it changes its mind about how long they live
 * (docs/decisions/0035-fewer-keys-and-looks.md).
 */
const ofCollector = ['--heap-growing-percent=200', '--no-allocation-site-pretenuring'];

/**
 * A round runs through some 600 functions, each a hundred times a second: compiled sooner, and each with less of the others in it, they
 * are done in half the time (docs/decisions/0040-compiled-sooner.md).
 */
const ofCompiler = [
  '--interrupt-budget=12000',
  '--max-inlined-bytecode-size=120',
  '--max-inlined-bytecode-size-cumulative=250',
  '--no-turbo-loop-peeling',
];

/** Node 20's. Later ones have another compiler in between, and do not know all of these flags. */
const measuredV8 = '11.3.';

/** The flags for a server on that version of V8. What an operator has told Node stands. */
export function flagsFor(v8: string, told: readonly string[]): string[] {
  const named = new Set(told.map(nameOf));
  const flags = v8.startsWith(measuredV8) ? [...ofCollector, ...ofCompiler] : ofCollector;
  return flags.filter((flag) => !named.has(nameOf(flag)));
}

/** For a process that is this server's alone. */
export function tuneV8(): void {
  for (const flag of flagsFor(process.versions.v8, process.execArgv)) setFlagsFromString(flag);
}

function nameOf(flag: string): string {
  return flag.replaceAll('_', '-').replace(/^--(no-?)?|=.*/g, '');
}
