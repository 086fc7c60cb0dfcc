import type { Input, Output, Protocol } from './machine.js';

/** Describes the messages of one node for people. It performs no IO, so it also runs in a browser. */
export interface Narrator<P extends Protocol> {
  /** Begins or ends the narration. While it is on, `follow` must see every step of the node, in order. */
  watch(isOn: boolean): void;
  /** What a message carries, in a bounded number of short lines. */
  contentsOf(message: P['message']): string[];
  /** Tells apart requests that have the same subject. It is the same for a request and its replies. */
  originOf?(message: P['message']): string | undefined;
  /** Takes in one step. For a delivery, returns one sentence on what the node did with the message, and why. */
  follow(input: Input<P>, output: Output<P>): string | undefined;
}

/** How many items of a list are shown. */
const shownItems = 10;

/** The lines of the first items of a list, and the number of the rest. */
export function listed<T>(items: readonly T[], show: (item: T) => string): string[] {
  const lines = items.slice(0, shownItems).map(show);
  if (items.length > shownItems) lines.push(`and ${items.length - shownItems} more`);
  return lines;
}

/** `1 block`, `2 blocks` */
export function counted(count: number, one: string, many = `${one}s`): string {
  return `${count} ${count === 1 ? one : many}`;
}

/** Begins the contents of a register's `write` that only writes back. The subject of the read follows. */
export const writeBackPrefix = 'the write-back of the read of ';
