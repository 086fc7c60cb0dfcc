import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { repository } from '../build/shipped.mjs';
import { allMutants } from './mutant-table.mjs';
import { typeErrorsOf } from './mutants.mjs';

// One run of the compiler checks all packages, so that the sources which they share are read only once.
test('every mutant type-checks', async () => {
  const mutants = [];
  for (const { name: folder, mutants: ofPackage } of await allMutants()) {
    for (const mutant of ofPackage) {
      mutants.push({ ...mutant, name: `${folder}: ${mutant.name}`, file: join(folder, mutant.file) });
    }
  }
  expect(typeErrorsOf(join(repository, 'packages'), mutants)).toEqual([]);
});
