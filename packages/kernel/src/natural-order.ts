/**
 * Natural order of names: digit runs compare as numbers, the rest by UTF-16 code unit, so `S2` comes before `S10`. It
 * is the one order of names everywhere: ballots, timestamps, blocks, queues, reports. Total and independent of locale:
 * names that differ only in leading zeros fall back to code unit order.
 */
export function compareNatural(a: string, b: string): number {
  if (a === b) return 0;
  let i = 0;
  let j = 0;
  while (i < a.length && j < b.length) {
    const leftEnd = endOfRun(a, i);
    const rightEnd = endOfRun(b, j);
    if (isDigit(a, i) && isDigit(b, j)) {
      while (i < leftEnd && a[i] === '0') i++;
      while (j < rightEnd && b[j] === '0') j++;
      if (leftEnd - i !== rightEnd - j) return leftEnd - i - (rightEnd - j);
    }
    for (; i < leftEnd && j < rightEnd; i++, j++) {
      const order = a.charCodeAt(i) - b.charCodeAt(j);
      if (order !== 0) return order;
    }
    if (i < leftEnd) return 1;
    if (j < rightEnd) return -1;
  }
  return a.length - i - (b.length - j) || (a < b ? -1 : 1);
}

/** The end of the run of digits, or of non-digits, that begins at `start`. */
function endOfRun(name: string, start: number): number {
  const digits = isDigit(name, start);
  let end = start + 1;
  while (end < name.length && isDigit(name, end) === digits) end++;
  return end;
}

function isDigit(name: string, at: number): boolean {
  const code = name.charCodeAt(at);
  return code >= 48 && code <= 57;
}
