// Follows docs/operating/troubleshooting.md#a-fork from a real fork to a cluster that serves.
import { cpSync, existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { openKv } from '@synod/kv';
import { cleanup } from '@synod/rpc/testing';
import { temporaryDirectory } from '../../../../packages/kernel/test/temporary-directory.js';
import { runMain } from '../../test/run-main.js';
import { writeBackup, writeDisks } from './backup-file.js';
import { readDisks } from './verify.js';

const opened = cleanup(afterEach);
const logger = { debug() {}, info() {}, warn() {}, error() {} };
const ids = ['S1', 'S2', 'S3'];

test('after a fork, recover names the sides, and makes a serving cluster from either', async () => {
  const folder = temporaryDirectory();
  const at = (...names: string[]): string => join(folder, ...names);
  const servers = (await freeAddresses(3)).map((address, place) => ({ id: ids[place]!, address }));
  writeFileSync(at('cluster.yaml'), JSON.stringify({ cluster: 'fork', servers }));
  const open = async (id: string, directory = at(id)) =>
    opened(await openKv({ cluster: 'fork', servers, id, dataDirectory: directory, logger }));
  const recover = (names: string[], out: string, ...flags: string[]) =>
    runMain('recover', ...names.map((name) => at(name)), '--config', at('cluster.yaml'), '--out', at(out), ...flags);

  /** Starts these servers, writes the key three times, and stops them once all have the writes. */
  async function writeOn(running: string[], key: string): Promise<void> {
    const stores = await Promise.all(running.map((id) => open(id)));
    for (const value of ['1', '2', '3']) await stores[0]!.put(key, value);
    await Promise.all(stores.map((store) => store.get(key)));
    await Promise.all(stores.map((store) => store.close()));
  }

  await writeOn(ids, 'common');
  cpSync(at('S2'), at('snapshot'), { recursive: true });
  await writeOn(['S1', 'S2'], 'before the rollback');
  // S3 is only behind, which is no fork.
  expect(await recover(ids, 'sound', '--yes')).toMatchObject({ code: 0 });
  rmSync(at('S2'), { recursive: true });
  cpSync(at('snapshot'), at('S2'), { recursive: true });
  await writeOn(['S2', 'S3'], 'after the rollback');

  // S1 returns, and tells S2 that its disk has gone back.
  const stores = await Promise.all([open('S2'), open('S3')]);
  let end: unknown;
  void stores[0].replica.ended.then((error) => (end = error));
  const returning = open('S1').catch(() => undefined);
  await until(() => end, 'S2 has stopped');
  await Promise.allSettled([...stores, await returning].map(async (store) => store?.close()));
  await expect(open('S2')).rejects.toMatchObject({
    code: 'disk_cut',
    message: expect.stringContaining('if another server reports a fork, replace no server'),
  });

  const refusal = await recover(ids, 'both', '--yes');
  const sides = [...refusal.stderr.matchAll(/side \d is ([^;]*)/g)].map(([, names]) => names!.match(/S\d(?= \()/g)!);
  expect(sides.map((side) => side.toSorted().join()).toSorted()).toEqual(['S1', 'S2,S3']);
  expect(refusal.code).toBe(2);
  expect(existsSync(at('both'))).toBe(false);

  for (const [side, kept, lost] of [
    [['S1'], 'before the rollback', 'after the rollback'],
    [['S2', 'S3'], 'after the rollback', 'before the rollback'],
  ] as const) {
    const out = side.join('-') + '-recovered';
    expect(await recover([...side], out, '--yes', '--bump-revision', '1000')).toMatchObject({ code: 0 });
    const recovered = await Promise.all(ids.map((id) => open(id, at(out, id))));
    await recovered[0]!.put('afterwards', '');
    expect(await recovered[1]!.get(kept)).toMatchObject({ value: '3' });
    expect(await recovered[1]!.get(lost)).toBeUndefined();
    await Promise.all(recovered.map((store) => store.close()));
  }

  // Earlier releases put both sides into `recovered.backup`, which must stay usable.
  const backup = at('recovered.backup');
  const directories = ids.map((id) => at(id));
  await readDisks(directories, (disks) =>
    writeBackup(
      backup,
      (output) => writeDisks(output, disks),
      async () => {},
    ),
  );
  expect(await runMain('verify', backup)).toMatchObject({ code: 0 });
  expect(await runMain('restore', backup, '--data', at('restored'))).toMatchObject({ code: 0 });
}, 120_000);
