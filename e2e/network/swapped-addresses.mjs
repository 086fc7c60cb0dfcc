// `node swapped-addresses.mjs DIRECTORY [CHECKOUT]`, inside the namespaces of `isolated`: two ledger servers restart at each
// other's IP addresses, and their names follow only when a long-lived client has connected to the wrong ones.
import { until } from '@synod/kernel/testing';
import { errorOfPayment, load, ThreeHosts } from './three-hosts.mjs';

const swapped = /** @type {const} */ (['S1', 'S2']);
const patience = { timeoutMs: 60_000 };

/** @type {typeof import('@synod/client')} */
const { connect } = await load('@synod/client');
const cluster = new ThreeHosts({ command: 'synod-paxos-server' });
const client = connect({ servers: cluster.servers });

/** @param {string} home */
const untilPaid = (home) => until(async () => !(await errorOfPayment(client, home)), `${home} pays`, patience);

/** @param {string} home */
async function reachesOther(home) {
  const error = await errorOfPayment(client, home);
  return String(error).includes('this is server');
}

for (const home of swapped) await untilPaid(home);
// The second swap shows that a client can follow more than once.
for (const round of [1, 2]) {
  for (const id of swapped) await cluster.stop(id);
  cluster.hosts.swap(...swapped);
  for (const id of swapped) cluster.start(id);
  for (const home of swapped) await until(() => reachesOther(home), `another server answers for ${home}`, patience);
  cluster.hosts.publish();
  for (const home of swapped) await untilPaid(home);
  console.log(`the client has followed swap ${round}`);
}
process.exit(0);
