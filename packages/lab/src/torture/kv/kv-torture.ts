import { once } from 'node:events';
import { createRequire } from 'node:module';
import { Worker } from 'node:worker_threads';
import { SynodError, type NodeId } from '@synod/kernel';
import { openKv, type Entry, type FullKv, type Kv, type WatchEvent } from '@synod/kv';
import { drawFrom, seededRandom } from '@synod/simulator';
import { settleAll } from '../../settle-all.js';
import { shuffled } from '../../nemesis/draw-fault.js';
import { monotonicTime } from '../../record/monotonic-time.js';
import { pause } from '../../record/pause.js';
import type { Recorder } from '../../record/recorder.js';
import { Workload, type Subject } from '../../record/workload.js';
import type { TortureSystem } from '../driver.js';
import { onReplicas, type Clients } from '../replica/cluster-torture.js';
import type { KvCounts, TortureOptions } from '../report.js';
import { runFor } from '../time-limit.js';
import { CounterAudit } from './counter-audit.js';
import { KvServers } from './kv-servers.js';
import { auditLock, type Hold } from './lock-audit.js';
import type { HolderOptions } from './lock-holder.js';
import { WatchAudit } from './watch-audit.js';

const clientCount = 10;
const keyCount = 5;
/** Clients move to new keys after this time, which bounds the search of each key. */
const keySeconds = 60;
const locks = ['a', 'b'];
const holders = [0, 1, 2];
const watchers = [0, 1, 2];
const tally = { key: 'tally', clients: [0, 1, 2], callsAtOnce: 3, everyMs: 200 };
/** A snapshot is due after 4 MiB of log, so about every four seconds. The stored bytes make it several chunks long. */
const ballast = { everyMs: 250, loggedBytes: 256 << 10, storedBytes: 32 << 10 };

/** `synod-kv-server`, whose reads, writes, counter, locks and watches are verified. */
export const kvTorture: TortureSystem = onReplicas({
  system: 'kv',
  // A few seconds of history, so that compaction runs all the time, and soon in a short run.
  servers: (directory, founders, { seconds }) => new KvServers(directory, founders, seconds < 60 ? 200 : 1000),
  clients: (local, recorder, options) => new KvClients(local, recorder, options),
});

class KvClients implements Clients {
  readonly #local: KvServers;
  readonly #recorder: Recorder;
  readonly #options: TortureOptions;
  readonly #open = new Set<Kv>();
  readonly #workers: Worker[] = [];
  readonly #holds: Hold[] = [];
  readonly #deletions = new Map<string, bigint>();
  readonly #audit = new WatchAudit();
  readonly #tally = new CounterAudit();
  readonly #compared = { swaps: 0, mismatches: 0 };
  #isCompacted = false;
  #isClosed = false;
  #final: { revision: number; keys: Map<NodeId, Entry[]> } | undefined;

  constructor(local: KvServers, recorder: Recorder, options: TortureOptions) {
    this.#local = local;
    this.#recorder = recorder;
    this.#options = options;
  }

  get missing(): string[] {
    const { swaps, mismatches, increments, fenced, revisionsWatched } = this.#counts;
    // Only a new server is certain to need a snapshot.
    const needsSnapshot = this.#options.replicaClasses.includes('membership');
    return Object.entries({
      'a compare-and-set': swaps + mismatches > 0,
      'two increments under a lock': increments > 1,
      'a write that the guard refused': fenced > 0,
      'an increment or update': this.#tally.acknowledged > 0,
      'a watch event': revisionsWatched > 0,
      'a compaction': this.#isCompacted,
      'an installed snapshot': !needsSnapshot || this.#local.snapshotsInstalled > 0,
    }).flatMap(([name, hasHappened]) => (hasHappened ? [] : name));
  }

  /** Writes over 4 MiB, in more blocks than a snapshot leaves in the log, so that even the first new server needs one. */
  async prepare(): Promise<void> {
    const [client, value] = [this.#client('first ballast'), '-'.repeat(150 << 10)];
    const write = async () => (await client()).compareAndSet('ballast', 'never written', value);
    for (let n = 0; n < 30; n++) await this.#local.retry('a large value was not accepted', write);
  }

  work(signal: AbortSignal): Promise<void>[] {
    return [
      this.#readAndWrite(signal),
      this.#growLog(signal),
      ...tally.clients.map((index) => this.#raiseTally(index, signal)),
      ...holders.map((index) => this.#holdLocks(index, signal)),
      ...watchers.map(async (watcher) => {
        const client = this.#client(`watcher ${watcher}`);
        while (!signal.aborted) {
          const watch = async (until: AbortSignal) => this.#watch(await client(), watcher, until);
          await runFor(3 + watcher, signal, watch);
        }
      }),
    ];
  }

  /** Leases may still expire, so everything is read at one revision. */
  async finish(): Promise<void> {
    const local = this.#local;
    const ask = <T>(server: NodeId, failure: string, work: (kv: Kv) => Promise<T>) =>
      local.retry(failure, () => local.through(server, work));
    const [first] = local.servers as [NodeId];
    const revision = await ask(first, `${first} could not be read`, (kv) => kv.revision());
    const keys = new Map<NodeId, Entry[]>();
    for (const server of local.servers) {
      keys.set(server, await ask(server, `${server} could not be read`, (kv) => kv.list('', { revision })));
    }
    for (const watcher of watchers) {
      await ask(first, `watcher ${watcher} did not reach revision ${revision}`, async (kv) => {
        const next = () => this.#audit.next(watcher);
        if (next() <= revision) await this.#watch(kv, watcher, AbortSignal.timeout(5000), revision);
        if (next() <= revision) throw new SynodError('deadline', `it waits for revision ${next()}`);
      });
    }
    this.#final = { revision, keys };
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await settleAll([...[...this.#open].map((kv) => kv.close()), ...this.#workers.map((worker) => worker.terminate())]);
  }

  async judge(): Promise<{ problems: string[]; kv: KvCounts }> {
    const [entries] = this.#final?.keys.values() ?? [];
    const countOf = (key: string) => entries && Number(entries.find((entry) => entry.key === key)?.value ?? 0);
    const ofLocks = locks.flatMap((lock) => {
      const counter = countOf(`counter/${lock}`);
      return auditLock(
        this.#holds.filter((hold) => hold.lock === lock),
        counter,
        this.#deletions,
      );
    });
    const ofTally = this.#tally.problems(countOf(tally.key));
    return { problems: [...ofLocks, ...ofTally, ...this.#audit.problems(this.#final)], kv: this.#counts };
  }

  get #counts(): KvCounts {
    const count = (holds: (hold: Hold) => unknown) => this.#holds.filter(holds).length;
    return {
      ...this.#compared,
      holds: this.#holds.length,
      locksLost: count(({ isLost }) => isLost),
      increments: count(({ write }) => typeof write === 'object'),
      fenced: count(({ write }) => write === 'fenced'),
      revisionsWatched: this.#audit.watched,
      revisionsMissed: this.#audit.missed,
    };
  }

  /** A client for one call at a time. Every few seconds it is replaced by one with the current servers, in a new order. */
  #client(name: string): () => Promise<FullKv> {
    const [local, random] = [this.#local, seededRandom(this.#options.seed, `endpoints of ${name}`)];
    let kv: FullKv | undefined;
    let expires = 0;
    return async () => {
      if (kv && performance.now() < expires) return kv;
      if (kv && this.#open.delete(kv)) await kv.close();
      const endpoints = shuffled(random, local.servers).map((server) => local.endpointOf(server));
      this.#open.add((kv = await openKv({ endpoints, timeoutMs: 2000 })));
      if (this.#isClosed) await kv.close();
      expires = performance.now() + drawFrom(random, [1000, 6000]);
      return kv;
    };
  }

  async #readAndWrite(signal: AbortSignal): Promise<void> {
    const { seed, perSecond } = this.#options;
    const subjects = Array.from({ length: clientCount }, (_, i) => this.#subject(`client ${i}`));
    const load = { recorder: this.#recorder, subjects, clients: clientCount, readShare: 0.4, perSecond };
    for (let round = 0; !signal.aborted; round++) {
      const keys = Array.from({ length: keyCount }, (_, i) => `k${round * keyCount + i + 1}`);
      await runFor(keySeconds, signal, (until) =>
        new Workload({ ...load, keys, seed: seed + round, signal: until }).run(),
      );
    }
  }

  /** A few of its calls have a time limit so short that it passes while they are in flight. */
  #subject(name: string): Subject {
    const [client, random] = [this.#client(name), seededRandom(this.#options.seed, `limits of ${name}`)];
    const limit = () => ({ timeoutMs: random() < 0.03 ? Math.round(drawFrom(random, [1, 5])) : undefined });
    return {
      read: async (key) => ({ value: (await (await client()).get(key, limit()))?.value ?? null }),
      write: async (key, value) => {
        await this.#audited(key, value, (await client()).put(key, value, limit()));
        return {};
      },
      compareAndSet: async (key, expected, value) => {
        const swap = (await client()).compareAndSet(key, expected ?? undefined, value, limit());
        const isSwapped = await this.#audited(key, value, swap);
        this.#compared[isSwapped ? 'swaps' : 'mismatches']++;
        return isSwapped;
      },
    };
  }

  /** Reports a write that has just begun to the audit. It resolves to its revision, or to whether it wrote. */
  async #audited<T extends number | boolean>(key: string, value: string, write: Promise<T>): Promise<T> {
    const ended = this.#audit.writing(key, value);
    try {
      const result = await write;
      ended(typeof result === 'number' ? result : result ? 'written' : 'refused');
      return result;
    } catch (error) {
      if (error instanceof SynodError && error.definite) ended('refused');
      throw error;
    }
  }

  /** Some of its calls have a time limit so short that their outcome is unknown. */
  async #raiseTally(index: number, signal: AbortSignal): Promise<void> {
    const client = this.#client(`tally ${index}`);
    const random = seededRandom(this.#options.seed, `calls of tally ${index}`);
    while (!signal.aborted) {
      const kv = await client();
      const addOne = (): Promise<number> => {
        const limit = { timeoutMs: random() < 0.05 ? 3 : undefined };
        if (random() < 0.8) return kv.increment(tally.key, 1, limit);
        return kv.update(tally.key, (entry) => Number(entry?.value ?? 0) + 1, limit);
      };
      const calls = Array.from({ length: tally.callsAtOnce }, () => this.#tally.raise(addOne));
      await Promise.all([...calls, pause(tally.everyMs, signal)]);
    }
  }

  /** A false comparison fills the log and not the store, whose size would make snapshots rare. */
  async #growLog(signal: AbortSignal): Promise<void> {
    const client = this.#client('ballast');
    for (let n = 0; !signal.aborted; n++) {
      const kv = await client();
      const [logged, stored] = [`${n}`.padEnd(ballast.loggedBytes, '-'), `${n}`.padEnd(ballast.storedBytes, '+')];
      await Promise.all([
        this.#audited('ballast', logged, kv.compareAndSet('ballast', 'never written', logged)).catch(ignoreFailure),
        this.#audited('ballast', stored, kv.put('ballast', stored)).catch(ignoreFailure),
        kv.get('ballast', { revision: 1 }).catch((error: unknown) => (this.#isCompacted ||= isCompacted(error))),
        pause(ballast.everyMs, signal),
      ]);
    }
  }

  async #holdLocks(index: number, signal: AbortSignal): Promise<void> {
    const ports = () => this.#local.servers.map((server) => this.#local.portOf(server));
    const workerData: HolderOptions = { seed: this.#options.seed, index, locks, ports: ports() };
    const worker = new Worker(createRequire(import.meta.url).resolve('@synod/lab/lock-holder'), { workerData });
    this.#workers.push(worker.on('message', (hold: Hold) => this.#holds.push(hold)));
    const timer = setInterval(() => worker.postMessage(signal.aborted ? null : ports()), 200);
    await once(worker, 'exit').finally(() => clearInterval(timer));
  }

  /** Continues a watch of all keys until the signal, a compaction or the revision `end`. */
  async #watch(kv: Kv, watcher: number, signal: AbortSignal, end = Infinity): Promise<void> {
    const events: WatchEvent[] = [];
    try {
      for await (const event of kv.watch('', { prefix: true, fromRevision: this.#audit.next(watcher), signal })) {
        if (!event.entry && !this.#deletions.has(event.key)) this.#deletions.set(event.key, monotonicTime());
        events.push(event);
        if (!event.last) continue;
        this.#audit.saw(watcher, event.revision, events.splice(0));
        if (event.revision >= end) return;
      }
    } catch (error) {
      if (!isCompacted(error)) throw error;
      const current = await kv.revision().catch(ignoreFailure);
      if (current !== undefined) this.#audit.skip(watcher, current, this.#local.keepRevisions);
    }
  }
}

function isCompacted(error: unknown): boolean {
  return error instanceof SynodError && error.code === 'compacted';
}

function ignoreFailure(error: unknown): undefined {
  if (!(error instanceof SynodError)) throw error;
}
