// `synod status` for a store whose server runs, while nothing gets through to its peer port.
import { join } from 'node:path';
import { afterEach, expect, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { openKv } from '@synod/kv';
import { cleanup } from '@synod/rpc/testing';
import { Relay } from '@synod/transport/testing';
import { temporaryDirectory } from '../../../../../packages/kernel/test/temporary-directory.js';
import { runMain } from '../../../test/run-main.js';
import type { ClusterStatus } from './status-answer.js';

const opened = cleanup(afterEach);

test('a server that answers at its client port or socket is said to run, and the network is blamed', async () => {
  const folder = temporaryDirectory();
  const addresses = await freeAddresses(6);
  const firewalls = await Promise.all(addresses.slice(0, 3).map(async (to) => opened(await Relay.before(to))));
  const servers = firewalls.map(({ address }, i) => ({ id: `S${i + 1}`, address }));
  const clientPorts = addresses.slice(3);
  const stores = await Promise.all(
    servers.map(async ({ id }, i) => {
      const place = { id, dataDirectory: join(folder, id), listen: addresses[i]!, client: clientPorts[i]! };
      return opened(await openKv({ cluster: 'test', servers, ...place, shared: true }));
    }),
  );
  opened({ close: () => firewalls.forEach((firewall) => firewall.goOn()) });
  await stores[2]!.put('key', 'value');
  const status = (...flags: string[]) => runMain('status', '--json', '--timeout', '2', ...flags);
  const atSocket = ['--data', join(folder, 'S3')];

  firewalls[2]!.standStill();
  for (const flags of [['--connect', clientPorts.join()], atSocket]) {
    const { problem } = (JSON.parse((await status(...flags)).stdout) as ClusterStatus).servers[2]!;
    expect(problem).toMatch(/^it runs, and answers clients.*network/);
    expect(problem).not.toContain('frozen');
  }

  for (const firewall of firewalls) firewall.standStill();
  const { stdout } = await status(...atSocket);
  expect(stdout).toMatch(/S3 runs, and answers at its socket.*network/);
  expect(stdout).not.toContain('frozen');
}, 90_000);
