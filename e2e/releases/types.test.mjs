// The types of each release still serve the programs that were written for them.
import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from '@jest/globals';
import { repository } from '../../tools/build/shipped.mjs';
import { buildRelease } from './build.mjs';
import { builtReleases, releases } from './releases.mjs';
import { typeChanges } from './type-changes.mjs';
import { reviewedTypeChanges } from './types-that-differ.mjs';

const limitMs = 900_000;

test.each(releases)(
  'the program that uses the types of %s compiles today',
  (release) => {
    expect(compile(`${release}.mts`, repository)).toEqual({ status: 0, stdout: '' });
  },
  limitMs,
);

// Each other release was compared while it was the newest, and the next release has kept its types.
describe.each(builtReleases)('the types of %s', (release) => {
  let checkout;
  beforeAll(() => {
    checkout = buildRelease(release);
  }, limitMs);

  test(
    'have a program that compiles with that release',
    () => {
      expect(compile(`${release}.mts`, checkout)).toEqual({ status: 0, stdout: '' });
    },
    limitMs,
  );

  test(
    'have changed only in reviewed ways',
    () => {
      const reviewed = reviewedTypeChanges[release].flatMap(({ changes }) => changes);
      expect(typeChanges(checkout, repository)).toEqual(reviewed.toSorted());
    },
    limitMs,
  );
});

describe('the types that 0.6.0 has inferred', () => {
  let checkout;
  beforeAll(() => {
    checkout = buildRelease('732965d9');
  }, limitMs);

  test(
    'can be written into the declarations of a library, with that release and with today',
    () => {
      // Without the second flag, the compiler finds the packages outside the project, and can name none of their types.
      const flags = ['--declaration', '--preserveSymlinks'];
      expect(compile('732965d9-library.mts', checkout, flags)).toEqual({ status: 0, stdout: '' });
      expect(compile('732965d9-library.mts', repository, flags)).toEqual({ status: 0, stdout: '' });
    },
    limitMs,
  );

  test(
    'fail today only in the two ways that the manual lists',
    () => {
      expect(compile('732965d9-exceptions.mts', checkout)).toEqual({ status: 0, stdout: '' });
      const { stdout } = compile('732965d9-exceptions.mts', repository, ['--pretty', 'false']);
      expect(stdout.match(/error TS.*/g)).toEqual([
        expect.stringContaining("Type 'TestKv' is not assignable to type 'Required<TestKv>'"),
        expect.stringContaining("Type 'FullKv' is missing the following properties from type 'KvInstance'"),
      ]);
    },
    limitMs,
  );
});

/**
 * Type-checks a file of programs/ against the packages of a built checkout.
 *
 * @param {string} file
 * @param {string} checkout
 * @param {string[]} [moreFlags]
 */
function compile(file, checkout, moreFlags = []) {
  const cwd = mkdtempSync(join(tmpdir(), 'synod-types-'));
  try {
    cpSync(join(repository, 'e2e/releases/programs', file), join(cwd, file));
    symlinkSync(join(checkout, 'node_modules'), join(cwd, 'node_modules'));
    const tsc = join(repository, 'node_modules/typescript/bin/tsc');
    const flags = '--noEmit --strict --skipLibCheck --module nodenext --target es2023 --types node'.split(' ');
    const { status, stdout } = spawnSync(process.execPath, [tsc, ...flags, ...moreFlags, file], {
      cwd,
      encoding: 'utf8',
    });
    return { status, stdout };
  } finally {
    rmSync(cwd, { recursive: true });
  }
}
