/// <reference lib="esnext.disposable" preserve="true" />
import { types } from 'node:util';
import { TestClock } from '@synod/kernel/testing';
import { startTestCluster } from '@synod/replica/testing';
import type { CloseOptions, FullKv } from '../protocol/api.js';
import { invalid, optionCheck } from '../protocol/requests.js';
import { KvNode } from '../node/kv-node.js';
import { defaults } from '../protocol/options.js';
import { commandCodec } from '../store/commands.js';
import { ClientProcess, type ClientFaults } from './client-process.js';
import { memoryClient, MemoryPort } from './memory-channel.js';

/** After this time a new cluster has enabled all commands of its release. */
const warmUpMs = 500;
const checkOptions = optionCheck('startTestKv', 'servers');

/** A remote client of a {@link TestKv}. Its `close` advances the test clock until the client has closed. */
export interface TestClient extends FullKv {
  readonly faults: ClientFaults;
}

/** A store in memory whose time stands still. Calls need no time unless a fault delays them. */
export interface TestKv {
  /** The ids of the servers: `S1`, `S2` and so on. */
  readonly servers: readonly string[];
  /** Creates a client, which stands for one process of your application. `timeoutMs` is that of `openKv`. */
  client(options?: { readonly timeoutMs?: number | undefined }): TestClient;
  /** Lets `ms` milliseconds pass, for the servers and all clients. */
  advance(ms: number): Promise<void>;
  /** Lets time pass until the promise settles, and returns its result. Rejects after `withinMs`, by default a minute. */
  advanceUntil<T>(promise: PromiseLike<T>, withinMs?: number): Promise<T>;
  /**
   * Sets the time of day of all clients, which begins in 1970 and passes with `advance`. Schedules follow it, but
   * timers and the servers' TTLs do not. A jump ahead is like a sleep of the machine: ticks may be missed, and after a
   * jump of about a lock's TTL or more, its holder considers it lost.
   *
   * The result of {@link startTestKv} always has this method.
   */
  setTime?(date: Date | string | number): void;
  /** Crashes a server. Its disk is kept for `restart`. */
  crash(server: string): void;
  /** Starts a server from its disk, after crashing it if it is running. */
  restart(server: string): Promise<void>;
  /**
   * Partitions the network. Servers reach only those of their own group, and the unlisted ones form one more group. A
   * call without groups ends the partition.
   */
  partition(...groups: readonly (readonly string[])[]): void;
  /** Ends all servers and clients at once. */
  stop(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * Starts the real store and client on a test clock, without ports or files, so that a test loses a lock without waiting.
 *
 * @param options - `servers`: how many. Default 3.
 *
 * @example
 * ```ts
 * import { startTestKv } from '@synod/kv/testing';
 *
 * await using store = await startTestKv();
 * const kv = store.client();
 * const job = kv.lock('job', async ({ signal }) => {
 *   kv.faults.cut();
 *   await new Promise((lost) => signal.addEventListener('abort', lost));
 * });
 * await store.advanceUntil(job).catch(({ code }) => console.log(code)); // lock_lost
 * ```
 */
export async function startTestKv(options: { readonly servers?: number | undefined } = {}): Promise<Required<TestKv>> {
  checkOptions(options);
  const clock = new TestClock();
  const machine = (id: string): KvNode => new KvNode({ ...defaults, cluster: 'test', id, clock });
  const starting = startTestCluster({ machine, clock, codec: commandCodec, servers: options.servers ?? 3 });
  const cluster = await clock.advanceUntil(starting);
  const [ports, processes] = [new Map<string, MemoryPort>(), new Set<ClientProcess>()];
  const open = (id: string): void => {
    cluster.machine(id).attach(cluster.replica(id));
    ports.set(id, new MemoryPort(cluster.machine(id)));
  };
  cluster.ids.forEach(open);
  await clock.advance(warmUpMs);
  let wallOffsetMs = 0;
  const stop = (): Promise<void> => {
    processes.forEach((process) => process.crash());
    return cluster.stop();
  };
  return {
    servers: cluster.ids,
    client({ timeoutMs } = {}) {
      const faults = new ClientProcess(clock, Math.random);
      faults.wall = () => clock.now() + wallOffsetMs;
      processes.add(faults);
      // Connect to the leader first. A follower hears of another server's last write only when the test clock advances.
      const leader = cluster.replicas[0]?.status().leader;
      const ids = cluster.ids.sort((a, b) => Number(b === leader) - Number(a === leader));
      const kv = memoryClient(
        faults,
        ids.map((id) => () => ports.get(id)),
        { random: Math.random, timeoutMs },
      );
      const closeNow = kv.close.bind(kv);
      const close = async (closeOptions?: CloseOptions): Promise<void> => {
        if (!faults.isAlive) return;
        faults.resume();
        return clock.advanceUntil(closeNow(closeOptions));
      };
      return Object.assign(kv, { faults, close });
    },
    advance: (ms) => clock.advance(ms),
    advanceUntil: (promise, withinMs) => clock.advanceUntil(promise, withinMs),
    setTime(date) {
      const isDate = types.isDate(date) || typeof date === 'string' || typeof date === 'number';
      const time = isDate ? new Date(date).getTime() : NaN;
      if (Number.isNaN(time)) throw invalid('date', 'be a valid date', date);
      wallOffsetMs = time - clock.now();
      for (const process of processes) process.noticeWallSet();
    },
    crash: (id) => cluster.crash(id),
    restart: (id) => clock.advanceUntil(cluster.restart(id)).then(() => open(id)),
    partition: (...groups) => cluster.partition(...groups),
    stop,
    [Symbol.asyncDispose]: stop,
  };
}
