// Servers of a bare token scheme, whose ids are their first addresses. Each letter is one address.
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { startRegisterServer, type RegisterServer } from '@synod/register-server';
import { loadRegisterConfig } from '@synod/tokens';
import { temporaryDirectory } from '../../../packages/kernel/test/temporary-directory.js';
import { runMain } from '../test/run-main.js';

let folder: string;
let addresses: string[];
const running = new Map<string, RegisterServer>();
const at = (letter: string) => addresses['ABCDEF'.indexOf(letter)]!;

beforeEach(async () => {
  folder = temporaryDirectory();
  addresses = (await freeAddresses(6)).sort();
});

afterEach(() => lose([...running.keys()].join('')));

/** The tokens 1, 2, … on these sets. The first of a set writes. */
async function schemeOf(...sets: string[]) {
  const file = join(folder, `${sets.join('-')}.yaml`);
  const tokens = sets.map(([writer, ...readers], i) => ({
    token: i + 1,
    writer: at(writer!),
    readers: readers.map(at),
  }));
  await writeFile(file, JSON.stringify(tokens));
  return file;
}

async function start(file: string, letters: string, options = {}) {
  const config = await loadRegisterConfig(file);
  for (const letter of letters) {
    running.set(
      letter,
      await startRegisterServer({ config, id: at(letter), dataDirectory: join(folder, letter), ...options }),
    );
  }
}

async function lose(letters: string) {
  for (const letter of letters) {
    await running.get(letter)!.stop();
    running.delete(letter);
    await rm(join(folder, letter), { recursive: true });
  }
}

const synod = (...args: string[]) => runMain(...args, '--connect', at('A'));

async function untilStatusSays(text: string) {
  let shown = '';
  const says = async () => {
    shown = (await synod('status')).stdout;
    return shown.includes(text);
  };
  await until(says, `status says ${text}`).catch(() => expect(shown).toContain(text));
}

test('a part of a group says for whom it waits, and joins the rest as one cluster', async () => {
  const file = await schemeOf('AB', 'BC', 'CD', 'E');
  await start(file, 'AB');
  const wait = `${at('A')} is waiting for ${at('C')}, ${at('D')}, because`;
  await untilStatusSays(wait);
  await until(async () => (await readFile(join(folder, 'A/server.log'), 'utf8')).includes(wait));
  await start(file, 'DEC');
  await untilStatusSays('healthy');
});

test('status names the parts of a group that has two cluster ids', async () => {
  const file = await schemeOf('AB', 'BC', 'CD', 'DE');
  await start(file, 'ABCDE');
  await untilStatusSays('healthy');
  await lose('ABCD');
  await start(file, 'ABC');
  await untilStatusSays(`its group is split: {${[...'ABC'].map(at).join(', ')}} and {${at('E')}}`);
});

test('status says that a replica set at the end of a chain has lost all its disks', async () => {
  const file = await schemeOf('AB', 'BC', 'CD');
  await start(file, 'ABCD');
  await untilStatusSays('healthy');
  await lose('AB');
  await start(file, 'AB');
  await untilStatusSays(`${at('A')}, ${at('B')} have empty disks`);
});

test('after a replacement at a new address, schemes name the server by its id, and a backup skips nobody', async () => {
  const file = await schemeOf('ABC', 'E');
  await start(file, 'ABCE');
  await untilStatusSays('healthy');
  await lose('C');
  await start(file, 'D', { id: at('C'), listen: at('D'), replacement: true });
  expect(await runMain('cluster', 'replace', at('C'), at('D'))).toMatchObject({ code: 0 });

  const backup = await runMain('backup', '--config', file, '--out', join(folder, 'backup'), '--json');
  expect(JSON.parse(backup.stdout)).toMatchObject({ servers: expect.arrayContaining([at('C')]), skipped: [] });

  const refused = await synod('cluster', 'apply', await schemeOf('ABD', 'E', 'BA'));
  expect(refused).toMatchObject({ code: 2, stderr: expect.stringContaining(`write ${at('C')} in its place`) });
  // The other group has not heard of the replacement.
  const second = await schemeOf('ABC', 'E', 'BA');
  expect(await runMain('cluster', 'apply', second, '--connect', at('E'))).toMatchObject({ code: 0 });
  const third = await synod('cluster', 'apply', await schemeOf('ABC', 'E', 'BA', 'CA'), '--json');
  expect(JSON.parse(third.stdout)).toMatchObject({ layout: 2, addresses: [], removedNodes: [], missing: [] });
  await untilStatusSays('healthy');
});
