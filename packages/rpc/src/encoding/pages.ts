/** The size of a page in characters. In UTF-8 it takes at most three times as many bytes. */
const pageSize = 64 * 1024;

/** Splits a list into pages of about 64 KiB, each with at least one item. `size` measures an item in characters. */
export function inPages<T>(items: readonly T[], size: (item: T) => number): T[][] {
  const pages: T[][] = [];
  let first = 0;
  let filled = 0;
  for (let i = 0; i < items.length; i++) {
    const more = size(items[i]!);
    if (i > first && filled + more > pageSize) {
      pages.push(items.slice(first, i));
      first = i;
      filled = 0;
    }
    filled += more;
  }
  if (first < items.length) pages.push(items.slice(first));
  return pages;
}
