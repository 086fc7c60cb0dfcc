// `node vanished-host.mjs DIRECTORY [CHECKOUT]`, inside the namespaces of `isolated`: the host of a ledger server drops all
// packets for 80 s. Meanwhile `synod status` must end, and afterwards clients must soon pay there again.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { spawn } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '@synod/kernel/testing';
import { errorOfPayment, load, programOf, ThreeHosts } from './three-hosts.mjs';

const awayMs = 80_000;
/** Without a limit of its own, a TCP connect that began with the outage tries again only 47 s after its end. */
const returnMs = 30_000;

/** @type {typeof import('@synod/client')} */
const { connect } = await load('@synod/client');
const { hosts, servers, config } = new ThreeHosts({ command: 'synod-paxos-server' });
const connected = connect({ servers });
await until(async () => !(await errorOfPayment(connected, 'S1')), 'the first payment', { timeoutMs: 90_000 });

hosts.vanish('S1');
const status = spawn(process.execPath, [programOf('synod'), 'status', '--config', config], { stdio: 'ignore' });
let hasStatusEnded = false;
void once(status, 'exit').then(() => (hasStatusEnded = true));
const clients = {
  'a client that was connected': connected,
  'a client that began during the outage': connect({ servers }),
};
let isAway = true;
const payments = Object.entries(clients).map(async ([name, client]) => {
  await until(async () => !(await errorOfPayment(client, 'S1')), `${name} pays`, { timeoutMs: awayMs + returnMs });
  assert.ok(!isAway, `${name} has paid while the host was away`);
  console.log(`${name} has paid`);
});

await sleep(awayMs);
const hadStatusEnded = hasStatusEnded;
isAway = false;
hosts.heal('S1');
await Promise.all(payments);
assert.ok(hadStatusEnded, '`synod status` did not end while the host was away');
process.exit(0);
