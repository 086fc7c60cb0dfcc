import { InvalidArgumentError } from 'commander';
import { parseUint64 } from '@synod/tokens/internal/uint64';

/** Parses a non-negative integer. */
export function wholeNumber(text: string): number {
  if (!/^\d+$/.test(text)) throw new InvalidArgumentError('Expected a whole number.');
  if (text.length > 15) throw new InvalidArgumentError('Expected a whole number of at most 15 digits.');
  return Number(text);
}

/** Returns a parser for an integer from `least` to `most`. */
export function wholeNumberFrom(least: number, most: number): (text: string) => number {
  return (text) => {
    const n = wholeNumber(text);
    if (n < least || n > most) throw new InvalidArgumentError(`Expected a number from ${least} to ${most}.`);
    return n;
  };
}

/** Parses a fraction from 0 to 1. */
export function share(text: string): number {
  const part = /^\d(\.\d+)?$/.test(text) ? Number(text) : NaN;
  if (!(part <= 1)) throw new InvalidArgumentError('Expected a number from 0 to 1, for example 0.5.');
  return part;
}

/** Returns a parser for a positive integer. `things` names what is counted, for the error message. */
export function countOf(things: string): (text: string) => number {
  return (text) => {
    const count = wholeNumber(text);
    if (count === 0) throw new InvalidArgumentError(`The number of ${things} must be at least 1.`);
    return count;
  };
}

/** Parses an amount of money. The limit of 2^64 is checked later, with the other balances. */
export function amount(text: string): bigint {
  if (!/^\d{1,20}$/.test(text)) throw new InvalidArgumentError('Expected a whole number from 0 to 2^64-1.');
  return BigInt(text);
}

/** Returns a parser for a bound of a token's domain. It throws the same `invalid_argument` as a server would. */
export function uint64(flag: string): (text: string) => bigint {
  return (text) => parseUint64(text, flag);
}

interface SecondsRange {
  readonly least: number;
  /** Default: no limit. */
  readonly most?: number;
}

/** Returns a parser that converts seconds to whole milliseconds. */
export function milliseconds({ least, most = Infinity }: SecondsRange): (text: string) => number {
  const range = most === Infinity ? `of at least ${least}` : `from ${least} to ${most}`;
  return (text) => {
    const seconds = /^\d+(\.\d{1,10})?$/.test(text) ? Number(text) : NaN;
    if (seconds >= least && seconds <= most) return Math.round(seconds * 1000);
    throw new InvalidArgumentError(`Expected a number of seconds ${range}.`);
  };
}
