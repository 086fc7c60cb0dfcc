// The GitHub workflow also runs this file on macOS and Windows, so it uses no terminal and no symbolic links.
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { repository } from '../../tools/build/shipped.mjs';
import { blocks, sectionOf } from './readme-text.mjs';

/** @type {string} */
let folder;

beforeEach(() => {
  // Within the clone, a program finds `synod/kv` by the package's own name. Git ignores this folder.
  const ignored = join(repository, '.nx');
  mkdirSync(ignored, { recursive: true });
  folder = mkdtempSync(join(ignored, 'first-program-'));
});

afterEach(() => rmSync(folder, { recursive: true }));

test('the program that runs a job once prints what the README shows', async () => {
  const section = sectionOf('The libraries');
  const [, file = ''] = /Save it .*?as `(.+?)`/.exec(section) ?? [];
  const [program = ''] = blocks(section, 'ts');
  writeFileSync(join(folder, file), program);

  const [session] = blocks(section, 'console');
  let transcript = '';
  for (const [line, script = ''] of session?.matchAll(/^\$ node (.*)\n/gm) ?? []) {
    const { stdout } = await promisify(execFile)(process.execPath, [script], { cwd: folder });
    transcript += line + stdout;
  }
  expect(transcript).toBe(session);
});
