// The README and the manual list the menu's commands in tables, which must agree with the menu.
import { readFileSync } from 'node:fs';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { FakeOperator } from '../../../test/fake-operator.js';
import { menuLines } from './menu-text.js';

interface Row {
  readonly number: string;
  readonly usage: string;
}

let fake: FakeOperator;
beforeEach(() => {
  fake = new FakeOperator();
});
afterEach(() => fake.close());

/** The commands that `help` prints, each with its number in the menu, if it has one. */
async function helpRows(): Promise<Row[]> {
  const lines: string[] = [];
  await fake.interpreter.take('help', (printed) => lines.push(...printed));
  const menu = menuLines(fake.interpreter.names);
  const usages = lines.flatMap((line) => /^ {2}(\S.*?) {2,}\S/.exec(line)?.[1] ?? []);
  return usages.map((usage) => ({ number: menu.find((line) => line.endsWith(`. ${usage}`))?.[0] ?? '', usage }));
}

/** The rows of a page's table of commands. */
function tableIn(page: string): Row[] {
  const text = readFileSync(new URL(`../../../../../${page}`, import.meta.url), 'utf8');
  const rows = text.matchAll(/^\| (\d?) +\| `(.+?)` +\|/gm);
  return [...rows].map(([, number = '', usage = '']) => ({ number, usage }));
}

test('the manual lists every command that help prints, with its number and arguments', async () => {
  expect(tableIn('docs/reference/cli.md')).toEqual(await helpRows());
});

test('the README lists the seven numbered commands and `all`, as help prints them', async () => {
  const rows = (await helpRows()).filter(({ number, usage }) => number !== '' || usage === 'all');
  expect(rows).toHaveLength(8);
  expect(tableIn('README.md')).toEqual(rows);
});
