// Each rule whose absence is known to break something has a mutant, and each mutant a scenario of its own.
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, test } from '@jest/globals';
import { allMutants, killedOutsideCi } from './mutant-table.mjs';

const lists = await allMutants();
const all = lists.flatMap(({ name, mutants }) => mutants.map((mutant) => ({ ...mutant, package: name })));

test('`npm run mutants` prints every mutant with its rule and its test', () => {
  const program = fileURLToPath(new URL('mutant-table.mjs', import.meta.url));
  const entries = execFileSync(process.execPath, [program], { encoding: 'utf8' }).trim().split('\n\n');
  expect(entries.pop()).toBe(killedOutsideCi(lists));
  expect(entries.pop()).toBe(`${all.length} mutants`);
  expect(entries).toHaveLength(all.length);
  for (const [i, { package: folder, name, rule, killedBy }] of all.entries()) {
    for (const part of [name, rule, killedBy.test, `packages/${folder}/${killedBy.file}`])
      expect(entries[i]).toContain(part);
  }
});

test('the mutants whose tests .ci/run leaves out are listed and counted', () => {
  const mutants = [
    { name: 'quick', killedBy: { file: 'src/atomicity.test.ts', test: 'any minority may be down' } },
    { name: 'searched', killedBy: { file: 'src/disk-search.disks.test.ts', test: 'a move at any time' } },
  ];
  expect(killedOutsideCi([{ name: 'register', mutants }])).toBe(
    '1 of them are killed only outside .ci/run\n  register: searched',
  );
});

test('every mutant has a name of its own', () => {
  const names = all.map(({ package: of, name }) => `${of}: ${name}`);
  expect(names.filter((name, i) => names.indexOf(name) !== i)).toEqual([]);
});

test('a rule whose absence the simulation finds, among all it does, a directed test shows by itself', () => {
  const isByChance = ({ killedBy }) => /simulation(\.slow)?\.test\.ts$/.test(killedBy.file);
  const shown = all.filter((mutant) => !isByChance(mutant)).map(({ rule }) => rule);
  const byChance = all.filter(isByChance).map(({ rule }) => rule);
  expect(byChance.filter((rule) => !shown.includes(rule))).toEqual([]);
});

test('every mutant quotes text that its file has exactly once', () => {
  const stale = all.filter(({ package: folder, file, find }) => {
    const path = new URL(`../../packages/${folder}/${file}`, import.meta.url);
    return !existsSync(path) || readFileSync(path, 'utf8').split(find).length !== 2;
  });
  expect(stale.map(({ package: folder, name, file, find }) => ({ folder, name, file, find }))).toEqual([]);
});
