// Register servers that have missed writes: their repair, and a recovery from one of them.
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { connect, type Cell, type SynodClient } from '@synod/client';
import { until } from '@synod/kernel/testing';
import { ServerConnection } from '@synod/transport/client';
import { Repair } from '@synod/transport/internal/repair-registers';
import { RegisterServers } from '../../../test/register-servers.js';
import { runMain } from '../../../test/run-main.js';
import { exitCodes } from '../../exit-codes.js';

jest.setTimeout(120_000);

const ids = ['S1', 'S2', 'S3'];
let servers: RegisterServers;
let client: SynodClient;
beforeEach(async () => {
  // A server that is cut off must report that before the command gives up on it.
  servers = await RegisterServers.start({ tokens: ['7'], noQuorumMs: 2_000 });
  client = connect({ servers: ids.map((id) => servers.addressOf(id)), prefer: 'S1' });
});
afterEach(() => {
  client.close();
  return servers.close();
});

const path = (name: string) => join(servers.folder, name);
const synod = (...args: string[]) => runMain(...args, '--config', path('cluster.yaml'));
const repair = async (...flags: string[]) => {
  const { code, stdout } = await synod('cluster', 'repair', '--json', ...flags);
  return { code, ...(JSON.parse(stdout) as object) };
};

async function stop(...stopped: string[]) {
  await Promise.all(stopped.map((id) => servers.stop(id)));
}

async function start(started: string[], folder = '.') {
  await Promise.all(started.map((id) => servers.start(id, { dataDirectory: path(join(folder, id)) })));
  await Promise.all(started.map((id) => servers.ready(id)));
}

/** All servers restart afterwards, so that no message is left to reach those that were away. */
async function without(away: string[], work: () => Promise<unknown>) {
  await stop(...away);
  await work();
  await stop(...ids);
  await start(ids);
}

async function cellsAt(id: string) {
  const connection = new ServerConnection(servers.addressOf(id));
  const cells: Record<string, Cell> = {};
  for await (const { key, cell } of connection.registers.cells()) cells[key] = cell;
  connection.close();
  return cells;
}

async function untilRecovering(id: string) {
  const connection = new ServerConnection(servers.addressOf(id));
  try {
    await until(async () => (await connection.registers.status()).recovering);
  } finally {
    connection.close();
  }
}

describe('cluster repair', () => {
  test('counts, and then repairs, the overwritten, new, large and deleted keys of a server that was away', async () => {
    await client.registers.writeMany(['any/0', 'any/gone'].map((key) => ({ key, value: 'old' })));
    await without(['S3'], async () => {
      await client.registers.writeMany(Array.from({ length: 1100 }, (_, i) => ({ key: `any/${i}`, value: 'new' })));
      for (let i = 0; i < 5; i++) await client.register(`one/${i}`).write(new Uint8Array(1 << 20));
      await client.register('any/gone').delete();
    });
    const countsAtS3 = (repaired: number) => [{ stale: 0 }, { stale: 0 }, { id: 'S3', stale: 1106, repaired }];
    expect(await repair('--check')).toMatchObject({ code: exitCodes.failed, keys: 1106, servers: countsAtS3(0) });
    expect(await repair()).toMatchObject({ code: exitCodes.done, servers: countsAtS3(1106) });
    const cells = await cellsAt('S3');
    expect(Object.keys(cells)).toHaveLength(1106);
    expect(Buffer.from(cells['any/0']!.value!).toString()).toBe('new');
    expect(cells['any/gone']).toMatchObject({ counter: 2, value: undefined });
    expect(await synod('cluster', 'repair', '--check')).toMatchObject({
      code: exitCodes.done,
      stdout: expect.stringContaining('compared 1106 keys: every copy is up to date'),
    });
  });

  test('spreads a value and a token that only a minority holds', async () => {
    const domain = { low: 1n, mid: 2n, high: 3n };
    await client.register('one/a').write('old');
    await client.token('7').write({ name: 'old', domain });
    await without(['S2', 'S3'], () =>
      Promise.allSettled([client.register('one/a').write('new'), client.token('7').write({ name: 'new', domain })]),
    );
    const newest = await cellsAt('S1');
    expect(newest).toMatchObject({ 'one/a': { counter: 2 }, 'token/7': { counter: 2 } });
    expect(await repair()).toMatchObject({ code: exitCodes.done, servers: [{}, { repaired: 2 }, { repaired: 1 }] });
    expect(await cellsAt('S2')).toEqual(newest);
    expect(await cellsAt('S3')).toEqual({ 'one/a': newest['one/a'] });
  });

  test.each(['down', 'silent'])('names a server that is %s, repairs the others, and fails', async (state) => {
    await without(['S3'], () => client.register('any/a').write('new'));
    if (state === 'down') await stop('S2');
    else await runMain('silence', '--key', 'any/a', ...servers.at('S2'));
    expect(await synod('cluster', 'repair', '--timeout', '3')).toMatchObject({
      code: exitCodes.failed,
      stdout: expect.stringMatching(/S3 +1 +1\ncould not reach S2: .*\ncompared 1 key, but not on all servers/),
    });
  });

  test('reports no success for a server that answers, but is cut off from its peers', async () => {
    await without(['S2'], () => client.register('any/a').write('new'));
    await client.register('pair').write('S2 has met S3');
    const connection = new ServerConnection(servers.addressOf('S2'));
    await connection.admin.setLinks([]);
    connection.close();
    expect(await repair('--timeout', '3')).toMatchObject({
      code: exitCodes.failed,
      servers: [{}, { stale: 1, repaired: 0, problem: expect.any(String) }, {}],
    });
    const { stdout } = await synod('cluster', 'repair', '--timeout', '3');
    expect(stdout).toContain('S2 answers, but could not take part: ');
    expect(stdout).not.toContain('could not reach');
  });

  test('with --check does not count the writes that are in flight', async () => {
    const checked = new AbortController();
    const writes = Array.from({ length: 50 }, (_, i) => ({ key: `any/${i}`, value: 'busy' }));
    const keepWriting = async () => {
      while (!checked.signal.aborted) await client.registers.writeMany(writes);
    };
    await client.registers.writeMany(writes);
    const [result] = await Promise.all([repair('--check').finally(() => checked.abort()), keepWriting()]);
    expect(result).toMatchObject({ code: exitCodes.done, keys: 50 });
  });

  test('ends when it is interrupted while it waits for a server', async () => {
    const layout = await client.registers.layout();
    await stop('S3');
    const interrupt = new AbortController();
    const work = new Repair({ cluster: 'test', layout, isCheck: false, timeoutMs: Infinity, signal: interrupt.signal });
    const running = work.run();
    await until(() => work.awaited.join() === 'S3');
    interrupt.abort();
    await expect(running).rejects.toMatchObject({ code: 'cancelled' });
  });
});

describe('after the loss of most disks', () => {
  const backUp = (file: string) => runMain('backup', '--connect', servers.addressOf('S1'), '--out', path(file));
  const recover = (out: string, ...from: string[]) => synod('recover', ...from.map(path), '--out', path(out), '--yes');
  const refusal = (text: string) => ({ code: exitCodes.usage, stderr: expect.stringContaining(text) });

  test('recover keeps the newest copy of each key from a stale survivor and a backup', async () => {
    const keys = ['any/missed', 'any/gone', 'any/later'];
    await client.registers.writeMany(keys.map((key) => ({ key, value: 'old' })));
    await repair();
    await without(['S3'], async () => {
      await client.register('any/missed').write('new');
      await client.register('any/gone').delete();
    });
    await backUp('night.backup');
    await stop('S2');
    await client.register('any/later').write('new');
    await stop(...ids);
    expect((await runMain('verify', path('S3'))).stdout).toContain('add up to 4;');
    expect((await runMain('verify', path('night.backup'))).stdout).toContain('add up to 5;');

    expect(await recover('new', 'night.backup')).toMatchObject(refusal('use `synod restore`'));
    expect(await recover('new', 'night.backup', 'S3')).toMatchObject({
      code: exitCodes.done,
      stderr: expect.stringMatching(/from S3\n.*night.backup has from before \d{4}-/),
    });
    await start(ids, 'new');
    const found = await Promise.all(keys.map((key) => client.register(key).read()));
    expect(found.map(({ value }) => value && Buffer.from(value).toString())).toEqual(['new', undefined, 'new']);

    await backUp('next.backup');
    await stop(...ids);
    expect(await recover('again', 'new/S3', 'night.backup')).toMatchObject(refusal('from before a restore'));
    expect(await recover('again', 'new/S3', 'next.backup')).toMatchObject({ code: exitCodes.done });
  });

  test('recover refuses a backup of another cluster with the same name and addresses, and a file that is none', async () => {
    await client.register('any/a').write('first');
    await backUp('first.backup');
    await stop(...ids);
    await start(ids, 'second');
    await client.register('any/a').write('second');
    await stop(...ids);
    expect(await recover('new', 'second/S3', 'first.backup')).toMatchObject(refusal('another cluster'));
    expect(await recover('new', 'second/S3', 'tokens.yaml')).toMatchObject(refusal('tokens.yaml'));
  });

  test.each(['first', 'second'])(
    'status names recover under the %s layout, until the disks are back',
    async (layout) => {
      await client.register('any/a').write('value');
      if (layout === 'second') {
        const config = await readFile(path('cluster.yaml'), 'utf8');
        await writeFile(path('next.yaml'), config.replace('"readers":["S3"]', '"readers":["S1","S3"]'));
        const applied = await runMain('cluster', 'apply', path('next.yaml'), '--connect', servers.addressOf('S1'));
        expect(applied.stdout).toContain('layout 1 is');
      }
      await stop('S1', 'S2');
      // Two empty disks that meet before either hears from S3 take a new cluster id, and the group is split instead.
      await servers.start('S1', { dataDirectory: path('empty/S1') });
      await untilRecovering('S1');
      await servers.start('S2', { dataDirectory: path('empty/S2') });
      let stdout = '';
      await until(async () => {
        ({ stdout } = await synod('status'));
        return stdout.includes('synod recover');
      }).catch((cause: unknown) => {
        throw new Error(`the last status was:\n${stdout}`, { cause });
      });
      expect(stdout).toContain('S1, S2 have empty disks');
      expect(stdout).not.toContain('copying');

      await stop('S1', 'S2');
      await start(['S1', 'S2']);
      await until(async () => (await synod('status')).code === exitCodes.done);
    },
  );
});
