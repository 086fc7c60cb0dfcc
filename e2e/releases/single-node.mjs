// Servers that are their own cluster, from a built checkout. rollback.test.mjs runs them in tools/compatibility/host.mjs.
import { buffer } from 'node:stream/consumers';
import { inspect } from 'node:util';
import { load } from '../../tools/compatibility/cluster.mjs';
import { startKvWith } from '../../tools/compatibility/servers.mjs';

/** @typedef {{ system: 'kv' | 'replica', checkout: string, dataDirectory: string, shared?: true }} Server */

/** Values that JSON cannot hold, or that a serializer writes in a way of their own. Each is a command and its result. */
const values = {
  nothing: undefined,
  negativeZero: -0,
  fraction: 1.5,
  large: 2 ** 40,
  bigint: 2n ** 70n,
  latin: 'größe',
  wide: '名前 🗝',
  date: new Date(86_400_000),
  bytes: Uint8Array.of(0, 255, 128),
  buffer: Buffer.from('bytes'),
  nested: { list: [1, null, new Set(['a'])], map: new Map([[1n, { pattern: /a+/gu }]]) },
  refused: 'the command throws',
};

/** @param {Server} server */
export function start({ system, checkout, dataDirectory, shared }) {
  if (system === 'replica') return startRecorder(checkout, dataDirectory);
  return startKvWith({ dataDirectory, shared }, checkout);
}

/**
 * A replica with `structuredCodec`, whose state is the list of its commands.
 *
 * @param {string} checkout
 * @param {string} dataDirectory
 */
async function startRecorder(checkout, dataDirectory) {
  const { startReplica, structuredCodec } = await load(checkout, 'replica');
  const [address] = await (await load(checkout, 'cluster')).freeAddresses(1);
  /** @type {unknown[]} */
  let applied = [];
  /** @type {import('@synod/replica').Replica<{ value: unknown }, unknown>} */
  const replica = await startReplica({
    cluster: 'recorder',
    id: 'S1',
    servers: [{ id: 'S1', address }],
    dataDirectory,
    codec: structuredCodec,
    /** @param {{ value: unknown }} command */
    apply({ value }) {
      applied.push(value);
      if (value === values.refused) throw Object.assign(new RangeError(values.refused), { code: 'refused' });
      return value;
    },
    snapshot: () => structuredCodec.encode(applied),
    /** @param {AsyncIterable<Uint8Array>} chunks */
    async restore(chunks) {
      applied = structuredCodec.decode(await buffer(chunks));
    },
  });
  return {
    stop: () => replica.stop(),
    takeSnapshot: () => replica.takeSnapshot(),
    /** Submits each value under an id that begins with `prefix`, and resolves to the outcomes as text. @param {string} prefix */
    async submitValues(prefix) {
      const outcomes = [];
      for (const [name, value] of Object.entries(values)) {
        const submitted = replica.submit({ value }, { id: `${prefix} ${name}` });
        outcomes.push(await submitted.then(show, (error) => `threw ${error.name} ${error.code}: ${error.message}`));
      }
      return outcomes;
    },
    async applied() {
      await replica.sync();
      return applied.map(show);
    },
  };
}

/** @param {unknown} value */
function show(value) {
  return inspect(value, { depth: Infinity });
}
