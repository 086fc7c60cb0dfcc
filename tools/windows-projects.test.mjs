import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { repository } from './build/shipped.mjs';
import { leftOutOn, projectsOnWindows } from './windows-projects.mjs';

const folders = ['packages', 'apps'].flatMap((parent) => readdirSync(join(repository, parent)));
const projects = [...folders.map((folder) => `@synod/${folder}`), 'tools'];

test('every project in the list for Windows exists', () => {
  expect(projects).toEqual(expect.arrayContaining(projectsOnWindows));
});

test('Windows tests the kernel, the protocols and the simulator, and leaves out a project that is not listed', () => {
  const core = ['kernel', 'paxos', 'ledger', 'register', 'tokens', 'simulator'].map((name) => `@synod/${name}`);
  expect(leftOutOn('win32', [...core, '@synod/new'])).toEqual(['@synod/new']);
});

test('Linux and macOS test every project', () => {
  expect(leftOutOn('linux', projects)).toEqual([]);
  expect(leftOutOn('darwin', projects)).toEqual([]);
});
