import { setFlagsFromString } from 'node:v8';

/**
 * For a process that is this server's alone (docs/decisions/0035-fewer-keys-and-looks.md). Outcomes wait in memory for the next
 * checkpoint, which V8 takes for a reason to mark all of a small heap every few seconds, and to compile the path of a transfer
 * anew whenever it changes its mind about how long they live. What an operator has told Node of the heap's growth stands.
 */
export function tuneCollector(): void {
  const isTold = process.execArgv.some((flag) => /^--heap.growing.percent/.test(flag));
  if (!isTold) setFlagsFromString('--heap-growing-percent=200');
  setFlagsFromString('--no-allocation-site-pretenuring');
}
