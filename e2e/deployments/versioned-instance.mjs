// One instance of a counter under its own load, in the release that its arguments name. Release 2 adds the command `bonus`.
// It speaks to its parent by IPC.
import { readFileSync } from 'node:fs';
import { json } from 'node:stream/consumers';
import { startReplica } from '@synod/replica';

const [release, address = '', dataDirectory = '', addressFile = ''] = process.argv.slice(2);
let counts = { add: 0, bonus: 0 };
const answered = { add: 0, bonus: 0, failures: /** @type {string[]} */ ([]) };
let isLoading = true;

/** @param {string} command */
function applyFirst(command) {
  if (command !== 'add') throw new Error(`unknown command ${command}`);
  counts.add++;
}

/** @param {string} command */
function applySecond(command) {
  if (command === 'bonus') counts.bonus++;
  else applyFirst(command);
}

const first = {
  version: 1,
  apply: applyFirst,
  snapshot: () => Buffer.from(String(counts.add)),
  restore: async (/** @type {AsyncIterable<Uint8Array>} */ data) => {
    counts = { add: Number(await json(data)), bonus: 0 };
  },
};
const second = {
  version: 2,
  apply: applySecond,
  snapshot: () => Buffer.from(JSON.stringify(counts)),
  restore: async (/** @type {AsyncIterable<Uint8Array>} */ data) => {
    counts = /** @type {typeof counts} */ (await json(data));
  },
  earlierVersions: [first],
};
const replica = await startReplica({
  cluster: 'counter',
  address,
  dataDirectory,
  discover: () => readFileSync(addressFile, 'utf8').split(' '),
  snapshotEvery: 500,
  digest: () => JSON.stringify(counts),
  ...(release === '1' ? first : second),
});

/** @param {'add' | 'bonus'} command */
async function load(command) {
  while (isLoading) {
    try {
      await replica.submit(command, command === 'add' ? { sufficientVersion: 1 } : {});
      answered[command]++;
    } catch (error) {
      answered.failures.push(String(error));
    }
  }
}

while (!replica.status().ready) await new Promise((resolve) => replica.once('status', resolve));
const loads = [load('add'), load('add'), load('add'), ...(release === '2' ? [load('bonus')] : [])];
process.on('message', async (request) => {
  isLoading = false;
  await Promise.all(loads);
  if (request === 'stop') await replica.stop();
  if (request === 'read') await replica.sync();
  const { version, divergence } = replica.status();
  process.send?.({ answered, counts, version, divergence });
  if (request === 'stop') process.disconnect?.();
});
await replica.submit('add', { sufficientVersion: 1 });
answered.add++;
process.send?.('ready');
