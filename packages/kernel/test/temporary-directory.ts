import { mkdtempSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll } from '@jest/globals';

const directories: string[] = [];

afterAll(async () => {
  for (const directory of directories) await rm(directory, { recursive: true, force: true, maxRetries: 5 });
});

/**
 * Creates an empty directory, which is removed after the last test of the file. Jest runs that removal before the file's
 * own top-level `afterAll`, so close whatever uses the directory in `afterEach`, or in the `afterAll` of a `describe`.
 */
export function temporaryDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'synod-test-'));
  directories.push(directory);
  return directory;
}
