import { compareNatural } from '@synod/kernel';
import { field, kinds, type PackedHistory, type Row } from './packed-history.js';

/**
 * True: the tags of these operations of one key are as check-tags.ts demands. False: they are not, or numbers are rounded.
 *
 * In the order of their tags, a write before its reads, no operation may have ended before one began that stands before it: but for the
 * reads of one tag, which may come in any order.
 */
export function passesTags(history: PackedHistory, tagged: readonly Row[]): boolean {
  if (!history.isExact) return false;
  const { numbers, words } = history;
  const differ = (a: Row, b: Row, place: number): number => numbers[a + place]! - numbers[b + place]!;
  const writerOf = (row: Row): string => words.value(numbers[row + field.writer]!) as string;
  const compareTags = (a: Row, b: Row): number =>
    differ(a, b, field.counter) || (differ(a, b, field.writer) && compareNatural(writerOf(a), writerOf(b)));

  const sorted = tagged.toSorted((a, b) => compareTags(a, b) || differ(b, a, field.kind));
  /** The last start of all so far, and of those that the reads of the present tag must not have ended before. */
  let lastStart = -1;
  let binding = -1;
  for (let i = 0; i < sorted.length; i++) {
    const row = sorted[i]!;
    const isWrite = numbers[row + field.kind] === kinds.write;
    if (i === 0 || compareTags(sorted[i - 1]!, row) !== 0) binding = lastStart;
    else if (isWrite || differ(sorted[i - 1]!, row, field.value) !== 0) return false;
    if (numbers[row + field.end]! < binding) return false;
    lastStart = Math.max(lastStart, numbers[row + field.start]!);
    if (isWrite) binding = lastStart;
  }
  return true;
}
