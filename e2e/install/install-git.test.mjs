// The root package, installed from a git URL, which builds the whole project. The suite `toolchains` tries other ways.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, jest, test } from '@jest/globals';
import { cleanClone, installTimeoutMs, npmInstall, tryProject } from '../support/installed-package.mjs';
import { danglingReferences } from '../support/installed-pages.mjs';

jest.setTimeout(installTimeoutMs);

test('the npm of this machine installs libraries and commands that work', async () => {
  const url = `git+${pathToFileURL(await cleanClone()).href}`;
  const project = await npmInstall(['--allow-git=root', url]);
  expect(danglingReferences(join(project, 'node_modules', 'synod'))).toEqual([]);
  await tryProject(project);
});
