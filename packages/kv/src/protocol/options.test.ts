import { readFileSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import { embeddedOptionNames, remoteOptionNames } from './options.js';

test("the README's table has exactly the options of openKv", () => {
  const readme = readFileSync(new URL('../../README.md', import.meta.url), 'utf8');
  const table = readme.split(/^## /m).find((section) => section.startsWith('Options'))!;
  const listed = table.match(/^\| `[^|]*/gm)!.flatMap((cell) => cell.match(/\w+/g)!);
  expect(listed.sort()).toEqual(Object.keys({ ...embeddedOptionNames, ...remoteOptionNames }).sort());
});
