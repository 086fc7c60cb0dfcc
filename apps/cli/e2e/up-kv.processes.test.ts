import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { openKv } from '@synod/kv';
import { runMain } from '../test/run-main.js';
import { untilRestored } from '../test/until-restored.js';
import { Workbench } from '../test/workbench.js';

let bench: Workbench;
beforeEach(async () => void (bench = await Workbench.make()));
afterEach(() => bench.close());

const up = ['up', '--kv', '--client-port', '0'];

function connect(output: string): ReturnType<typeof openKv> {
  return openKv({ endpoints: /endpoints (\S+)/.exec(output)![1]!, timeoutMs: 60_000 });
}

test('up --kv shows keys, leases and locks, and kills and restarts a server', async () => {
  const pty = bench.open(...up);
  const shows = (pattern: RegExp) => pty.until((screen) => screen.some((line) => pattern.test(line)));
  await pty.shows('3 of 3 up');
  {
    await using kv = await connect(pty.screen.join('\n'));
    await kv.put('greeting', 'hello');
    await shows(/greeting +hello/);
    const look = async ({ token }: { token: number }): Promise<void> => {
      await shows(new RegExp(`job +${token} +0 +\\w+ +worker`));
      await shows(/\w{16} +\d+ s +600 s +1/);
    };
    await kv.lock('job', look, { ttl: 600, value: 'worker' });
  }
  await pty.shows('Locks 0');
  pty.press('x');
  await shows(/S1 .* down/);
  pty.press('r');
  await shows(/S1 .* up +4 /);
  pty.press('q');
  await untilRestored(pty, 0);
  expect(bench.servers()).toEqual([]);
});

test('without a terminal, up --kv serves until a signal, and --data keeps the cluster and its keys', async () => {
  for (const [flags, found] of [
    [['--servers', '1'], undefined],
    [[], 'kept'],
  ] as const) {
    const synod = bench.start(...up, '--data', 'data', ...flags);
    synod.end();
    await synod.shows('until SIGINT or SIGTERM');
    await using kv = await connect(synod.stdout);
    expect((await kv.get('a'))?.value).toBe(found);
    await kv.put('a', 'kept');
    const config = `${bench.folder}/data/kv/cluster.yaml`;
    expect((await runMain('cluster', 'list', '--config', config, '--timeout', '60')).stdout).toMatch(
      /^cluster kv: S1 leads/,
    );
    expect(await synod.kill('SIGTERM')).toEqual({ code: 0, signal: null });
    expect(bench.servers()).toEqual([]);
  }
});

test.each([
  [['--kv', 'test.csv'], 'cannot play test.csv with --kv'],
  [['--kv', '--no-ledger'], "'--kv' cannot be used with option '--no-ledger'"],
  [['--kv', '--short', 'queue'], "'--kv' cannot be used with option '--short <policy>'"],
  [['--kv', '--config', 'cluster.yaml', '--servers', '3'], 'omit --servers'],
  [['--client-port', '0'], '--client-port requires --kv'],
])('up %j is refused', async (flags, message) => {
  expect(await runMain('up', ...flags)).toMatchObject({ code: 2, stderr: expect.stringContaining(message) });
});
