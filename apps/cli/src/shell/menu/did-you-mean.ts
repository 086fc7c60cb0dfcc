import { editDistance } from '@synod/kernel/internal/edit-distance';

/** The greatest distance at which a word still counts as a slip. Two swapped letters of three are within it. */
const slipDistance = 0.34;
/** A longer word is no slip, and would take long to compare. */
const longestWord = 200;
/** A shorter word is part of a name by chance. */
const shortestPart = 3;

/** The name that a word is a part of, or most likely a slip of. Undefined if none fits, or several fit equally. */
export function meantBy(word: string, names: readonly string[]): string | undefined {
  if (word.length > longestWord) return undefined;
  const containing = names.filter((name) => name.toLowerCase().includes(word.toLowerCase()));
  if (word.length >= shortestPart && containing.length > 0) return containing.length === 1 ? containing[0] : undefined;
  const [nearest, next] = names
    .filter((name) => !differInNumber(name, word))
    .map((name) => ({ name, distance: editDistance(word, name) }))
    .filter(({ distance }) => distance <= slipDistance)
    .sort((a, b) => a.distance - b.distance);
  return nearest?.distance === next?.distance ? undefined : nearest?.name;
}

/** `S99` says nothing about which of `S1` to `S9` is meant. */
function differInNumber(name: string, word: string): boolean {
  const lettersOf = (text: string): string => text.toLowerCase().replace(/\d+/g, '0');
  return lettersOf(name) === lettersOf(word);
}
