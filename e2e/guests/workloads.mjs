// Runs in a guest, in a folder on its disk. A workload writes items with unique ids, and finds them after a power cut.
//
//   workloads.mjs NAME write PREFIX   writes until the power is cut, and appends each acknowledged id to /media/acknowledged
//   workloads.mjs NAME check          prints, as JSON, the ids in /media/expected whose items are missing or wrong
import { createHash } from 'node:crypto';
import { appendFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { setImmediate } from 'node:timers/promises';
import { SynodError } from '@synod/kernel';

/** @typedef {{ write(id: string): Promise<unknown>, isIntact(id: string): Promise<boolean> }} Workload */

/** Several writes are in flight at once, so that a cut meets them at different stages. */
const writerCount = 4;
const checksAtOnce = 32;
const timeoutMs = 100_000;
const servers = ['127.0.0.1:7001', '127.0.0.1:7002', '127.0.0.1:7003'];

/**
 * The text of an item. It follows from the id, and is random enough that compression keeps most of its size.
 *
 * @param {string} id
 * @param {number} length
 */
function valueOf(id, length) {
  const bytes = createHash('shake128', { outputLength: length }).update(id).digest();
  return bytes.toString('base64').slice(0, length);
}

/** @type {(length: number, shared: boolean) => Promise<Workload>} */
async function keyValueStore(length, shared) {
  const { openKv } = await import('@synod/kv');
  const kv = await openKv({ dataDirectory: 'data', shared, timeoutMs });
  return {
    write: (id) => kv.put(id, valueOf(id, length)),
    isIntact: async (id) => (await kv.get(id))?.value === valueOf(id, length),
  };
}

/** @type {() => Promise<Workload>} */
async function ledger() {
  const { connect } = await import('@synod/client');
  const client = connect({ servers });
  let count = 0;
  return {
    async write(id) {
      // A transfer is acknowledged either from its home's disk alone, or after a round of consensus.
      count++;
      const durability = count % 4 === 0 ? 'committed' : 'local';
      const outcome = await client.ledger.transfer({ id, from: 'S1', to: 'S2', amount: 1n }, { durability, timeoutMs });
      if (!isExecuted(outcome.status)) throw new Error(`the transfer ${id} is ${outcome.status}`);
    },
    async isIntact(id) {
      const found = await client.ledger.lookup('S1', id, { timeoutMs });
      return isExecuted(found?.status);
    },
  };
}

/** @param {string | undefined} status of a transfer */
function isExecuted(status) {
  return status === 'local' || status === 'consensus';
}

/** @type {() => Promise<Workload>} */
async function registers() {
  const { connect } = await import('@synod/client');
  const client = connect({ servers });
  return {
    write: (id) => client.register(id).write(valueOf(id, 100), { timeoutMs }),
    async isIntact(id) {
      const { value } = await client.register(id).read({ timeoutMs });
      return Buffer.from(value ?? []).toString() === valueOf(id, 100);
    },
  };
}

/** @type {() => Promise<Workload>} */
async function unsyncedFiles() {
  return {
    async write(id) {
      writeFileSync(id, valueOf(id, 100));
      await setImmediate();
    },
    isIntact: async (id) => existsSync(id) && readFileSync(id, 'utf8') === valueOf(id, 100),
  };
}

/** @type {Record<string, () => Promise<Workload>>} */
const workloads = {
  small: () => keyValueStore(100, false),
  large: () => keyValueStore(300_000, false),
  shared: () => keyValueStore(100, true),
  ledger,
  registers,
  unsynced: unsyncedFiles,
};

/** @type {(workload: Workload, prefix: string) => Promise<never>} */
async function writeUntilCut(workload, prefix) {
  for (let count = 1; ; count++) {
    const id = `${prefix}-${count}`;
    try {
      await workload.write(id);
    } catch (error) {
      // A register server waits 2 seconds for a majority, which a slow guest can exceed. That write promises nothing.
      if (error instanceof SynodError && error.code === 'no_quorum' && !error.definite) continue;
      throw error;
    }
    appendFileSync('/media/acknowledged', `${id}\n`);
  }
}

/** @param {Workload} workload */
async function findLost(workload) {
  /** @type {string[]} */
  const expected = JSON.parse(readFileSync('/media/expected', 'utf8'));
  const lost = [];
  for (let start = 0; start < expected.length; start += checksAtOnce) {
    const ids = expected.slice(start, start + checksAtOnce);
    const areIntact = await Promise.all(ids.map((id) => workload.isIntact(id)));
    lost.push(...ids.filter((_, i) => !areIntact[i]));
  }
  return lost;
}

const [name = '', action, prefix] = process.argv.slice(2);
const open = workloads[name];
if (open === undefined) throw new Error(`there is no workload "${name}"`);
const workload = await open();
if (action === 'write') {
  for (let writer = 1; writer <= writerCount; writer++) void writeUntilCut(workload, `${prefix}-${writer}`);
} else {
  console.log(JSON.stringify(await findLost(workload)));
  // Nothing is closed, so that no orderly stop repairs or syncs the store between two cuts.
  process.exit(0);
}
