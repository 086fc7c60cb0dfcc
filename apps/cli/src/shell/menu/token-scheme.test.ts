import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { SynodError } from '@synod/kernel';
import { loadScheme } from '@synod/tokens';
import type { ApplyOrder } from '@synod/transport/internal/apply-layout';
import { temporaryDirectory } from '../../../../../packages/kernel/test/temporary-directory.js';
import { FakeRegisters } from '../../../test/fake-registers.js';

/** The next change of the layout fails with this error. Dry runs always succeed. */
let failure: SynodError | undefined;
let missing: string[];
async function applyLayout({ confirm }: ApplyOrder) {
  const plan = { from: 0, isUnfinished: false, addedNodes: [], removedNodes: [], addresses: [], moves: [] };
  if ((await confirm(plan)) && failure) throw failure;
  return { layout: 1, missing };
}
jest.unstable_mockModule('@synod/transport/internal/apply-layout', () => ({ applyLayout }));
const { TokenScheme } = await import('./token-scheme.js');

const original = '[{ token: 101, writer: "h:1", readers: ["h:2"] }] # in flow style\n';
let folder: string;
let file: string;
let cluster: FakeRegisters;
let scheme: InstanceType<typeof TokenScheme>;
beforeEach(async () => {
  failure = undefined;
  missing = [];
  folder = temporaryDirectory();
  file = join(folder, 'tokens.yaml');
  const servers = [1, 2].map((n) => ({ id: `R${n}`, address: `h:${n}` }));
  await writeFile(join(folder, 'cluster.yaml'), JSON.stringify({ cluster: 'fake', servers, tokens: 'tokens.yaml' }));
  await writeFile(file, original);
  cluster = new FakeRegisters();
  scheme = new TokenScheme(cluster, join(folder, 'cluster.yaml'));
});
afterEach(() => {
  cluster.board.close();
  cluster.client.close();
});

const idsInFile = async () => (await loadScheme(file)).tokens.map(({ id }) => id);

test('after an unknown outcome the entry stays, and a repetition finishes without a second entry', async () => {
  failure = new SynodError('no_quorum', 'no majority', { definite: false });
  await expect(scheme.add('102')).rejects.toMatchObject({
    definite: false,
    message: expect.stringContaining('Repeat CreateToken 102'),
  });
  expect(await idsInFile()).toEqual(['101', '102']);
  failure = undefined;
  expect(await scheme.add('102')).toBe('R2');
  expect(await idsInFile()).toEqual(['101', '102']);
});

test('a definite failure leaves the file as it was', async () => {
  failure = new SynodError('no_quorum', 'no majority', { definite: true });
  await expect(scheme.add('102')).rejects.toBe(failure);
  expect(await readFile(file, 'utf8')).toBe(original);
});

test('a server that runs but does not answer is named, and the file is not touched', async () => {
  missing = ['R2'];
  await expect(scheme.add('102')).rejects.toThrow('RestartServer R2');
  expect(await readFile(file, 'utf8')).toBe(original);
});

test('tokens that are added at once get their writers in turn', async () => {
  expect(await Promise.all([scheme.add('102'), scheme.add('103')])).toEqual(['R2', 'R1']);
  expect(await idsInFile()).toEqual(['101', '102', '103']);
});
