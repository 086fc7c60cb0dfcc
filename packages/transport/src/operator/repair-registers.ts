// `synod cluster repair`. It is only a client that reads, because a read whose replies differ writes the newest value
// back to all replicas. So it is as safe as any other read, also beside writes and when it is interrupted.
//
// 1. List the keys of all servers.
// 2. Ask each key's replicas for their timestamps. The newest is the target, so later writes do not prolong the repair.
// 3. Look again after a moment, because a write reaches some replicas later than others. What is still behind is stale.
// 4. Read each stale key, and look again. A copy is repaired once its own server has shown the target or a newer one.
import { quorumSize, type NodeId } from '@synod/kernel';
import { compareTimestamps, replicationByPattern, type Timestamp } from '@synod/register';
import { tokenKey } from '@synod/tokens';
import { RepairServers, type ServersOfRepair } from './repair-servers.js';

/** The most keys that a server takes in one question about timestamps. */
const batchKeys = 1_000;
/** The most bytes of values that are read at once, so that the clients' requests are not crowded out. */
const batchBytes = 4 * 1024 * 1024;
/** How long a write in flight gets to reach the remaining replicas. */
const settleMs = 1_000;
/** The pause before the copies that are still behind are read again. */
const retryMs = 100;

export interface RepairOrder extends ServersOfRepair {
  /** Only counts the stale copies. */
  readonly isCheck: boolean;
}

export interface RepairReport {
  /** The registers and tokens that any server holds, deleted ones included. */
  readonly keys: number;
  /** Every server was reached, and no copy is behind. */
  readonly isUpToDate: boolean;
  readonly servers: readonly ServerRepair[];
}

export interface ServerRepair {
  readonly id: NodeId;
  /** How many of its copies were found to be stale or missing. */
  readonly stale: number;
  /** How many of the stale copies the server has since shown to be up to date. */
  readonly repaired: number;
  /** Why the repair gave up on this server, if it did. The server's counts are then incomplete. */
  readonly problem: string | undefined;
}

export interface RepairProgress {
  readonly step: 'listing' | 'comparing' | 'repairing';
  /** How many keys this step has handled. */
  readonly done: number;
  /** Undefined while the keys are listed. */
  readonly total: number | undefined;
}

/** A key whose replicas differ. */
interface Lag {
  readonly key: string;
  readonly target: Timestamp;
  /** The replicas that have not shown the target or a newer timestamp. */
  behind: readonly NodeId[];
}

/** For each server that has answered, its timestamp of each key; undefined for a key that it has no copy of. */
type Timestamps = ReadonlyMap<NodeId, ReadonlyMap<string, Timestamp | undefined>>;

/** One repair of all registers and tokens of a cluster. */
export class Repair {
  readonly #order: RepairOrder;
  readonly #servers: RepairServers;
  readonly #patternOf: (key: string) => { readonly replicas: readonly NodeId[] } | undefined;
  /** All keys, each with the size of its largest copy. */
  readonly #sizes = new Map<string, number>();
  #progress: RepairProgress | undefined;

  constructor(order: RepairOrder) {
    const { registers, tokens } = order.layout;
    const tokensByKey = new Map(tokens.map((token) => [tokenKey(token.id), token]));
    const registerOf = replicationByPattern(registers);
    this.#order = order;
    this.#servers = new RepairServers(order);
    this.#patternOf = (key) => tokensByKey.get(key) ?? registerOf(key);
  }

  get progress(): RepairProgress {
    return this.#progress ?? { step: 'listing', done: this.#sizes.size, total: undefined };
  }

  /** The servers that have not answered the current request. */
  get awaited(): readonly NodeId[] {
    return this.#servers.awaited;
  }

  /** Whether a server that was given up has answered, although with an error. */
  hasAnswered(id: NodeId): boolean {
    return this.#servers.problemOf(id)?.hasAnswered === true;
  }

  /** Rejects with `SynodError` `cancelled` or `permission_denied`. Any other failure is in the report. */
  async run(): Promise<RepairReport> {
    const servers = this.#servers;
    try {
      await servers.confirmLayout();
      await servers.listKeys((key, bytes) => this.#sizes.set(key, Math.max(bytes, this.#sizes.get(key) ?? 0)));
      const stale = await this.#withoutWritesInFlight(await this.#compare());
      const staleCounts = countCopies(stale);
      const remaining = this.#order.isCheck ? stale : await this.#repair(stale);
      // Under another layout, a key may have replicas that were never compared.
      await servers.confirmLayout();
      return this.#report(staleCounts, countCopies(remaining));
    } finally {
      servers.close();
    }
  }

  async #compare(): Promise<Lag[]> {
    const keys = [...this.#sizes.keys()];
    const lags: Lag[] = [];
    for (let done = 0; done < keys.length; done += batchKeys) {
      this.#progress = { step: 'comparing', done, total: keys.length };
      const batch = keys.slice(done, done + batchKeys);
      const found = await this.#servers.timestamps((id) => batch.filter((key) => this.#replicasOf(key).includes(id)));
      lags.push(...batch.flatMap((key) => lagOf(key, found) ?? []));
    }
    this.#progress = { step: 'comparing', done: keys.length, total: keys.length };
    return lags;
  }

  async #withoutWritesInFlight(lags: readonly Lag[]): Promise<Lag[]> {
    if (lags.length > 0) await this.#servers.pause(settleMs);
    for (const batch of this.#batches(lags)) await this.#lookAgain(batch);
    return lags.filter(isBehind);
  }

  /** Returns the keys that are still behind. */
  async #repair(stale: readonly Lag[]): Promise<Lag[]> {
    // A read asks only a majority, and writes nothing back if that majority agrees. The first pass reads at a stale
    // replica, whose own copy usually disagrees. But if the newest copy is on a minority, that majority may miss it. So
    // from the second pass on, every replica reads.
    let readersOf = ({ behind }: Lag): readonly NodeId[] => this.#servers.reachable(behind).slice(0, 1);
    let done = 0;
    let progressedAt = performance.now();
    for (let pass = 1; ; pass++) {
      const open = stale.filter((lag) => this.#canRepair(lag));
      const isStuck = pass > 2 && performance.now() - progressedAt > this.#order.timeoutMs;
      if (open.length === 0 || isStuck) return stale.filter(isBehind);
      if (pass > 1) await this.#servers.pause(retryMs);
      for (const batch of this.#batches(open)) {
        this.#progress = { step: 'repairing', done, total: stale.length };
        // A server may have been given up since the pass began.
        const readable = batch.filter((lag) => this.#canRepair(lag));
        await this.#servers.read((id) => keysOf(readable.filter((lag) => readersOf(lag).includes(id))));
        await this.#lookAgain(batch);
        const repaired = batch.filter((lag) => !isBehind(lag)).length;
        done += repaired;
        if (repaired > 0) progressedAt = performance.now();
      }
      readersOf = ({ key }) => this.#replicasOf(key);
    }
  }

  /** Asks for the timestamps again, and removes from `behind` the replicas that have reached the target. */
  async #lookAgain(lags: readonly Lag[]): Promise<void> {
    const found = await this.#servers.timestamps((id) => keysOf(lags.filter(({ behind }) => behind.includes(id))));
    for (const lag of lags) lag.behind = lag.behind.filter((id) => isOlder(found.get(id)?.get(lag.key), lag.target));
  }

  /**
   * Whether a read can repair the key. A majority of its replicas must be reachable, and the reachable ones must
   * include one that is behind and one that is not.
   */
  #canRepair({ key, behind }: Lag): boolean {
    const replicas = this.#replicasOf(key);
    const reachable = this.#servers.reachable(replicas).length;
    const reachableBehind = this.#servers.reachable(behind).length;
    return reachable >= quorumSize(replicas.length) && reachableBehind > 0 && reachableBehind < reachable;
  }

  *#batches(lags: readonly Lag[]): Generator<Lag[]> {
    let batch: Lag[] = [];
    let bytes = 0;
    for (const lag of lags) {
      batch.push(lag);
      bytes += this.#sizes.get(lag.key)!;
      if (batch.length < batchKeys && bytes < batchBytes) continue;
      yield batch;
      batch = [];
      bytes = 0;
    }
    if (batch.length > 0) yield batch;
  }

  /** Returns no replicas for a key that only a later layout has. */
  #replicasOf(key: string): readonly NodeId[] {
    return this.#patternOf(key)?.replicas ?? [];
  }

  #report(staleCounts: ReadonlyMap<NodeId, number>, remainingCounts: ReadonlyMap<NodeId, number>): RepairReport {
    const servers = this.#servers.all.map((id): ServerRepair => {
      const stale = staleCounts.get(id) ?? 0;
      const repaired = stale - (remainingCounts.get(id) ?? 0);
      return { id, stale, repaired, problem: this.#servers.problemOf(id)?.message };
    });
    const isUpToDate = servers.every(({ stale, repaired, problem }) => repaired === stale && problem === undefined);
    return { keys: this.#sizes.size, isUpToDate, servers };
  }
}

/** Undefined if the replicas that have answered agree. */
function lagOf(key: string, found: Timestamps): Lag | undefined {
  const replicas = [...found.keys()].filter((id) => found.get(id)!.has(key));
  const timestampAt = (id: NodeId): Timestamp | undefined => found.get(id)!.get(key);
  const timestamps = replicas.flatMap((id) => timestampAt(id) ?? []);
  const target = timestamps.sort(compareTimestamps).at(-1);
  if (!target) return undefined;
  const behind = replicas.filter((id) => isOlder(timestampAt(id), target));
  return behind.length > 0 ? { key, target, behind } : undefined;
}

function isOlder(timestamp: Timestamp | undefined, than: Timestamp): boolean {
  return timestamp === undefined || compareTimestamps(timestamp, than) < 0;
}

function isBehind({ behind }: Lag): boolean {
  return behind.length > 0;
}

function keysOf(lags: readonly Lag[]): string[] {
  return lags.map(({ key }) => key);
}

/** Counts the stale copies of each server. */
function countCopies(lags: readonly Lag[]): Map<NodeId, number> {
  const counts = new Map<NodeId, number>();
  for (const { behind } of lags) {
    for (const id of behind) counts.set(id, (counts.get(id) ?? 0) + 1);
  }
  return counts;
}
