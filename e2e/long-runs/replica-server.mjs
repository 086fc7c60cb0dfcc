// One server of the replica's long runs, which replica.mjs runs in ../host.mjs. Each needs a process of its own.
import assert from 'node:assert/strict';
import { createCipheriv } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { startReplica } from '@synod/replica';

const MiB = 1 << 20;

/**
 * The state: 10,000 counters, and `ballast` MiB of pseudo-random bytes. Those are generated for a snapshot and verified by a
 * restore, but never held, so that the memory of this process is that of the library.
 */
let state = { counters: new Array(10_000).fill(0), ballast: 0 };
const keystream = () => createCipheriv('aes-128-ctr', Buffer.alloc(16), Buffer.alloc(16));

/** @param {string | { ballast: number }} command a counter's number in 16 digits, or the new size of the ballast */
function apply(command) {
  if (typeof command === 'string') state.counters[Number(command)]++;
  else state.ballast = command.ballast;
}

function snapshot() {
  const { ballast } = state;
  const line = Buffer.from(`${JSON.stringify(state)}\n`);
  return (async function* () {
    yield line;
    const [cipher, zeros] = [keystream(), Buffer.alloc(MiB)];
    for (let i = 0; i < ballast; i++) yield cipher.update(zeros);
  })();
}

/** @param {AsyncIterable<Uint8Array>} chunks */
async function restore(chunks) {
  const cipher = keystream();
  let restored;
  let bytes = 0;
  for await (const chunk of chunks) {
    // The line is shorter than a chunk.
    const start = restored ? 0 : chunk.indexOf(10) + 1;
    restored ??= JSON.parse(Buffer.from(chunk.subarray(0, start)).toString());
    const rest = chunk.subarray(start);
    assert(cipher.update(rest).equals(Buffer.alloc(rest.length)), `the ballast is wrong after byte ${bytes}`);
    bytes += rest.length;
  }
  assert.equal(bytes, restored.ballast * MiB);
  state = restored;
}

/** @param {import('@synod/replica').ReplicaOptions<string | { ballast: number }, void>} options */
export async function start(options) {
  const began = performance.now();
  const replica = await startReplica({ ...options, apply, snapshot, restore });
  const startMs = Math.round(performance.now() - began);
  void replica.ended.then((error) => assert.ifError(error));

  let submitted = 0;
  const submitNext = () => replica.submit(String(submitted++ % state.counters.length).padStart(16, '0'));
  /** @type {{ isOn: boolean, waits: Promise<number[]> } | undefined} */
  let trickle;

  return {
    startMs: () => startMs,
    /** @param {number} ballast */
    resize: (ballast) => replica.submit({ ballast }),
    /** @param {number} count */
    async flood(count) {
      let left = count;
      const client = async () => {
        while (left-- > 0) await submitNext();
      };
      await Promise.all(Array.from({ length: 1024 }, client));
    },
    /** Submits one command at a time, with pauses of 5 ms, until `endTrickle`. */
    beginTrickle() {
      const run = async () => {
        const waits = [];
        do {
          const start = performance.now();
          await submitNext();
          waits.push(performance.now() - start);
          await sleep(5);
        } while (trickle?.isOn);
        return waits;
      };
      trickle = { isOn: true, waits: run() };
    },
    async endTrickle() {
      assert(trickle);
      trickle.isOn = false;
      const waits = (await trickle.waits).sort((a, b) => a - b);
      const at = (/** @type {number} */ share) => Math.round(waits[Math.floor(share * (waits.length - 1))] ?? 0);
      return { commits: waits.length, medianMs: at(0.5), p99Ms: at(0.99), longestMs: at(1) };
    },
    status: () => replica.status(),
    async total() {
      await replica.sync({ timeoutMs: 600_000 });
      return state.counters.reduce((sum, count) => sum + count, 0);
    },
    peakRssMiB: () => Math.round(process.resourceUsage().maxRSS / 1024),
  };
}
