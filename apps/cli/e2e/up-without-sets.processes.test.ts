import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { freePorts } from '@synod/cluster';
import { Workbench } from '../test/workbench.js';

let bench: Workbench;
beforeEach(async () => {
  bench = await Workbench.make();
});
afterEach(() => bench.close());

const unattended = 'No input and no sets to play; the servers keep running until SIGINT or SIGTERM.\n';

test('a cluster that the bundled example does not fit starts without sets, and says so', async () => {
  const [port] = await freePorts(1);
  await bench.write(
    'cluster.yaml',
    `{ cluster: c, servers: [{ id: a, address: '127.0.0.1:${port}' }], ledger: { accounts: [{ id: bob, home: a }] } }`,
  );
  const synod = bench.start('up', '--config', 'cluster.yaml');
  await synod.shows('7. BalanceMap <server>\n');
  expect(synod.stdout).toMatch(/^Transactions: none, the bundled example does not fit this cluster\. Output: /m);
  expect(await synod.ask('5')).toBe('no transaction file to play; pass one, as in synod up FILE');
  expect(await synod.ask('PrintBalance bob')).toMatch(/bob +100 +a$/);
  synod.end();
  expect(await synod.exit).toEqual({ code: 0, signal: null });
});

test('run has nothing to do on such a cluster, and starts nothing', async () => {
  expect(await bench.run('run', '--servers', '3')).toEqual({
    code: 2,
    signal: null,
    stdout: '',
    stderr: 'synod: no transaction file given, and the bundled example does not fit this cluster; pass a file\n',
  });
  expect(bench.files()).toEqual([]);
});

describe('where nobody can type', () => {
  test.each(['SIGINT', 'SIGTERM'] as const)('servers go on until %s, which is no failure', async (signal) => {
    const synod = bench.startUnattended('r', 'up', '--servers', '3');
    await synod.shows(unattended);
    expect(bench.servers()).toHaveLength(3);
    expect(await synod.kill(signal)).toEqual({ code: 0, signal: null });
    expect(synod.stderr).toBe('');
    expect(bench.servers()).toEqual([]);
    expect(bench.logs()).toEqual([synod.stdout]);
  });

  test('so do servers of registers alone; each exit is printed, and it is a failure when all have ended', async () => {
    const [a, b] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`) as [string, string];
    await bench.write('tokens.yaml', `- { token: 101, writer: '${a}', readers: ['${b}'] }`);
    const synod = bench.startUnattended('r', 'up', '--registers', 'tokens.yaml', '--no-ledger');
    await synod.shows(unattended);
    process.kill(bench.server(a), 'SIGKILL');
    await synod.shows(`${a} exited: signal SIGKILL\n`);
    expect(bench.servers()).toEqual([bench.server(b)]);
    process.kill(bench.server(b), 'SIGKILL');
    expect(await synod.exit).toEqual({ code: 1, signal: null });
    expect(synod.stderr).toBe('synod: all servers have exited\n');
    expect(bench.files().filter((name) => !name.startsWith('output_'))).toEqual(['tokens.yaml']);
  });

  test('all sets are played if there are any, also from an input that can not be read', async () => {
    await bench.write('test.csv', '1,"(S1, S2, 5)","[S1, S2]"\n2,"(S2, S1, 5)","[S1, S2]"\n');
    const synod = bench.startUnattended('w', 'up', '--servers', '2');
    expect(await synod.exit).toEqual({ code: 0, signal: null });
    expect(synod.stdout.match(/^Set .*/gm)).toEqual([
      'Set 1, live S1, S2: 1 transfer',
      'Set 2, live S1, S2: 1 transfer',
    ]);
    expect(synod.stderr).toBe('');
  });
});
