/** Insertions and deletions that turn one name into the other, per character and ignoring case: 0 to 1. */
export function editDistance(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, j) => j);
  for (let i = 0; i < a.length; i++) {
    const next = [i + 1];
    for (let j = 0; j < b.length; j++) {
      next.push(a[i]!.toLowerCase() === b[j]!.toLowerCase() ? row[j]! : Math.min(row[j + 1]!, next[j]!) + 1);
    }
    row = next;
  }
  return row[b.length]! / (a.length + b.length);
}

/** The one of `names` that needs the fewest edits to become `name`. */
export function nearestName(name: string, names: readonly string[]): string | undefined {
  return names.toSorted((a, b) => editDistance(name, a) - editDistance(name, b))[0];
}
