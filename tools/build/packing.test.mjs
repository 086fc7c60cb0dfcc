import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, test } from '@jest/globals';
import { packedPagesOfWorkspace, relinked } from './packed-pages.mjs';
import { replaceFiles, restoreFiles } from './replaced-files.mjs';
import { repository } from './shipped.mjs';

test.each([
  [new Map(), undefined, 'a `guide` (`docs/a.md` in the repository)'],
  [new Map(), 'https://example.org/v1/', '[a `guide`](https://example.org/v1/docs/a.md#b)'],
  [new Map([['docs/a.md', 'packages/kv/docs/a.md']]), undefined, '[a `guide`](docs/a.md#b)'],
])('with the files %p and the sources at %s, a link becomes %s', (places, url, expected) => {
  const unchanged = ', [here](#x), [a site](https://example.org), `a[0](b)`\n```js\nlist[0](argument);\n```';
  const readme = '[a `guide`](../../docs/a.md#b)';
  expect(relinked(readme + unchanged, 'packages/kv/README.md', places, url)).toBe(expected + unchanged);
});

test("the store's package has the page that an error of the replica cites", () => {
  expect([...packedPagesOfWorkspace('packages/kv').keys()]).toContain('packages/kv/docs/operating/divergence.md');
});

test('after two packings that overlap, the files are as before, unless they were edited meanwhile', () => {
  mkdirSync(join(repository, '.nx'), { recursive: true });
  const folder = mkdtempSync(join(repository, '.nx', 'packing-'));
  const kept = `.nx/${basename(folder)}/kept.md`;
  const edited = `.nx/${basename(folder)}/edited.md`;
  const journal = `.nx/${basename(folder)}/journal`;
  try {
    writeFileSync(join(folder, 'kept.md'), 'original');
    writeFileSync(join(folder, 'edited.md'), 'original');
    for (const text of ['first', 'second']) replaceFiles(new Map([kept, edited].map((path) => [path, text])), journal);
    expect(readFileSync(join(folder, 'kept.md'), 'utf8')).toBe('second');
    writeFileSync(join(folder, 'edited.md'), 'edited');
    restoreFiles(journal);
    expect(readFileSync(join(folder, 'kept.md'), 'utf8')).toBe('original');
    expect(readFileSync(join(folder, 'edited.md'), 'utf8')).toBe('edited');
  } finally {
    rmSync(folder, { recursive: true });
  }
});
