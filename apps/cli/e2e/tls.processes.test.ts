import { execFile } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { freeAddresses, loadCluster } from '@synod/cluster';
import { startPaxosServer, type PaxosServer } from '@synod/paxos-server';
import { runMain } from '../test/run-main.js';
import { Workbench } from '../test/workbench.js';

const bin = fileURLToPath(new URL('../bin/synod.js', import.meta.url));
const security = readFileSync(new URL('../../../docs/operating/security.md', import.meta.url), 'utf8');
const page = security.split(/^## /m).find((section) => section.startsWith('A certificate has expired'))!;

let bench: Workbench;
const running: PaxosServer[] = [];
beforeEach(async () => {
  bench = await Workbench.make();
});
afterEach(async () => {
  await Promise.all(running.splice(0).map((server) => server.stop()));
  await bench.close();
});

async function serverFlags(...ids: string[]): Promise<string[]> {
  return (await freeAddresses(ids.length)).flatMap((address, i) => ['--server', `${ids[i]}=${address}`]);
}

test('the commands of the page on expired certificates renew them, and replace the CA without a restart', async () => {
  const servers = await serverFlags('S1', 'S2', 'S3');
  jest.spyOn(Date, 'now').mockReturnValue(Date.now() - 400 * 86_400_000);
  expect(await runMain('init', bench.folder, ...servers)).toMatchObject({ code: 0 });
  const cluster = await loadCluster(join(bench.folder, 'cluster.yaml'));
  const events = new EventEmitter();
  const log = (_: string, { server, kind }: Record<string, string>) => void events.emit(`${server} ${kind}`);
  const logger = { debug: log, info: log, warn: log, error: log };
  const start = (id: string) => startPaxosServer({ cluster, id, dataDirectory: join(bench.folder, id), logger });
  const onAll = (kind: string) => Promise.all(cluster.servers.map(({ id }) => once(events, `${id} ${kind}`)));
  const [renew, check, ...steps] = [...page.matchAll(/```sh\n(.*?)```/gs)].map(([, commands]) => () => {
    const script = commands!.replace('127.0.0.1:7001', cluster.servers[0]!.address);
    const synod = `synod() { '${process.execPath}' '${bin}' "$@"; }`;
    return promisify(execFile)('sh', ['-ec', `${synod}\n${script}`], { cwd: bench.folder });
  });

  await expect(start('S1')).rejects.toThrow(/"S1" expired on .*synod certs --renew/);
  await renew!();
  const ready = onAll('server-ready');
  for (const { id } of cluster.servers) running.push(await start(id));
  await ready;
  expect((await check!()).stdout).toContain('S3');

  const old = bench.read('certs/ca.pem');
  expect(steps).toHaveLength(3);
  for (const step of steps) await Promise.all([onAll('tls-reloaded'), step()]);
  expect(bench.read('certs/ca.pem')).not.toContain(old);
  expect((await check!()).stdout).toContain('S3');
}, 180_000);

test('synod up starts and drives a ledger and registers that each have a CA of their own', async () => {
  const servers = await serverFlags('S1', 'S2', 'R1');
  await runMain('init', join(bench.folder, 'ledger'), ...servers.slice(0, 4));
  await runMain('init', join(bench.folder, 'registers'), '--registers', ...servers.slice(4));
  await bench.write('one.csv', '1,"(S1, S2, 45)","[S1, S2]"\n');
  const files = ['--config', 'ledger/cluster.yaml', '--registers', 'registers/cluster.yaml'];
  const synod = bench.start('up', ...files, 'one.csv');
  await synod.shows('7. BalanceMap <server>\n');
  await synod.ask('NextIteration');
  expect(await synod.ask('PrintBalance S1')).toMatch(/S1 +55 +S1/);
  synod.end();
  expect(await synod.exit).toEqual({ code: 0, signal: null });
}, 180_000);
