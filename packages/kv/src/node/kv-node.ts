import { createHash } from 'node:crypto';
import { SynodError, type Random } from '@synod/kernel';
import { ownBuild } from '@synod/kernel/internal/build-info';
import { nothingDone } from '@synod/kernel/internal/error-fields';
import { realTime } from '@synod/kernel/internal/real-time';
import type { CallOptions, FullPosition, Replica, ReplicaOptions, ReplicaStatus } from '@synod/replica';
import { follow, waitWithin } from '../common/signals.js';
import { nextTurn, realClock, type KvClock } from '../common/clock.js';
import { EtcdError, notOffered, type Refusal } from '../protocol/errors.js';
import { endsWithKey } from '../protocol/key-leases.js';
import { isLocal, isRead, newLeaseId } from '../protocol/protocol.js';
import type { Backend, BackendOptions, Event, Method, pb, Request, Response } from '../protocol/protocol.js';
import { importLevel, lockLevel, type Command, type LoggedMethod } from '../store/commands.js';
import { KvMachine } from '../store/kv-machine.js';
import { rangeInSlices, refuseRange } from '../store/reads.js';
import { Revisions } from '../store/revisions.js';
import { emptyState, readSnapshot } from '../store/state.js';
import { validateKey, validatePut, validateRange, validateSize, validateTxn } from '../store/validate.js';
import { backlogRoomFor } from './backlog-room.js';
import { comfortableStoreBytes } from '../common/heap-limit.js';
import { Increments } from './increments.js';
import { OffHeap } from './off-heap.js';
import { adviceToGrow } from './memory-advice.js';
import { quotaOf, whyLowered, type Quota, type QuotaOptions } from './quota.js';
import { bindImportedRecords, unmarkedRecordLeasesOf } from './record-leases.js';
import { Upkeep, type UpkeepOptions } from './upkeep.js';
import { writeWarning } from './write-warning.js';
import { WatchIndex } from './watch-index.js';
import { WatchStream } from './watch-stream.js';

/**
 * The etcd version that `Status` reports. Kubernetes requests the progress of watches only from etcd 3.4.31 or 3.5.13
 * on.
 */
export const etcdVersion = '3.5.13';
/**
 * The size, in keys, of the slices between which a long range read yields to the event loop (see `rangeInSlices`). A
 * write cannot yield, so if it changes more keys than this, the time that it takes is not counted against leases.
 */
const sliceKeys = 2_048;
/**
 * The time limits of the `bind` commands after an import: how long the import's answer waits for all of them, and the
 * timeout of each.
 */
const importBindMs = { wait: 1_000, timeout: 30_000 };

type Result = ReturnType<KvMachine['apply']>;
/**
 * The options of a call. A range or a read-only transaction awaits `beforeRead` after any `sync`, and before it reads.
 */
type NodeOptions<M extends Method> = BackendOptions<M> & { readonly beforeRead?: () => Promise<void> };
type Handlers = { readonly [M in Method]: (request: Request<M>, options: NodeOptions<M>) => Promise<Response<M>> };

export interface KvNodeOptions extends UpkeepOptions, QuotaOptions, Pick<ReplicaOptions<never, never>, 'onDivergence'> {
  readonly cluster: string;
  /** The server's data directory. Undefined for a store in memory. */
  readonly dataDirectory?: string;
  /** Draws the ids of leases. Default: the system's random numbers. */
  readonly random?: Random;
  /** The clock for the deadlines of leases and for periodic maintenance. Default: the process's own clock. */
  readonly clock?: KvClock;
}

/**
 * One server of the store. Pass `apply`, `snapshot`, `restore` and `digest` to a replica, and the replica to `attach`.
 * Writes go through its log, and linearizable reads follow a `sync`.
 */
export class KvNode implements Omit<Backend, 'close'> {
  readonly machine = new KvMachine();
  readonly index = new WatchIndex(this.machine.state.store);
  readonly clock: KvClock;
  readonly quota: Quota;
  /** How far this server's heap can grow: to its limit, or until the container is full. */
  readonly heapBytes: number;
  /**
   * The size of the responses that all watch streams of this server have sent, and that their clients have not read
   * yet.
   */
  readonly unreadEvents = { bytes: 0 };
  /** Where clients reach this server. It is recorded in the store, so that every server can list it. */
  clientUrl: string | undefined;
  /**
   * Set if a majority has a different state than this server, unless `onDivergence` is `warn`. The server then refuses
   * all calls but `status` with this message.
   */
  whyDiverged: string | undefined;
  /** Listeners that are called when the server begins to refuse calls because its state has diverged. */
  readonly onDiverged = new Set<() => void>();
  /** Called after each block of commands, and when a snapshot or an import has replaced the store. */
  readonly onChanged = new Set<() => void>();
  readonly #options: KvNodeOptions;
  readonly #upkeep: Upkeep;
  readonly #offHeap: OffHeap;
  readonly #increments: Increments;
  readonly #ids: Pick<pb.ResponseHeader, 'clusterId' | 'memberId'>;
  #replica!: Replica<Command, Result>;
  /**
   * True while the old state has been discarded to free memory for a snapshot that is still being loaded. Reads must
   * wait.
   */
  #isDropped = false;

  constructor(options: KvNodeOptions) {
    this.#options = options;
    this.clock = options.clock ?? realClock;
    this.quota = quotaOf(options);
    this.heapBytes = Math.min(this.quota.heapBytes, this.quota.memoryBytes);
    this.#upkeep = new Upkeep(this, options);
    this.#offHeap = new OffHeap(comfortableStoreBytes(this.heapBytes));
    this.#increments = new Increments({
      backend: this.backend(async () => {}),
      machine: this.machine,
      clock: this.clock,
      random: options.random,
      submit: (request, limits) => this.#submit('txn', request, limits),
    });
    this.#ids = { clusterId: this.#idOf(''), memberId: this.#idOf(options.id) };
    this.#sweepInSlices();
  }

  get dataDirectory(): string | undefined {
    return this.#options.dataDirectory;
  }

  get replica(): Replica<Command, Result> {
    return this.#replica;
  }

  /** This server's quota, in bytes. See `Quota.bytes`. */
  get quotaBytes(): number {
    return this.quota.bytes;
  }

  /** How to get more room, if a small heap has lowered the quota. */
  get heapAdvice(): string | undefined {
    if (!this.quota.isLowered) return undefined;
    const advice = adviceToGrow(this.quota, this.quota.bytes);
    return `${whyLowered(this.quota, this.#options.id)}: delete keys and compact, or ${advice}`;
  }

  attach(replica: Replica<Command, Result>): void {
    this.#replica = replica;
    this.#followDivergence(replica.status());
    replica.on('status', (status) => this.#followDivergence(status));
    this.#upkeep.start(replica);
    void replica.ended.then(() => this.#increments.stop());
  }

  readonly apply = (command: Command, position: FullPosition): Result => {
    if (command.type === 'compact') this.index.notify();
    const { store } = this.machine.state;
    const logged = store.log.length;
    const result = command.type === 'put' ? this.machine.apply(command, position) : this.#applyTimed(command, position);
    const isReplaying = this.#replica === undefined;
    if (isReplaying) this.#offHeap.moveWritten(store, logged);
    else this.#offHeap.moveReplaced(store, logged);
    if (command.type === 'compact' && typeof result !== 'string') this.index.compacted();
    if (command.type === 'import' && this.index.store !== this.machine.state.store) this.#storeReplaced();
    if (command.type === 'txn' && isConflict(result)) this.#increments.noteConflict(command.request);
    this.#upkeep.applied(command, position.index);
    if (position.last) {
      realTime.queueMicrotask(this.index.notify);
      this.#changed();
    }
    return result;
  };

  readonly snapshot = (): AsyncIterable<Uint8Array> => this.machine.snapshot();

  readonly digest = (): string => this.machine.digest();

  readonly restore = async (data: AsyncIterable<Uint8Array>): Promise<void> => {
    if (!this.#hasRoomForSecondStore) this.#dropStore();
    const state = emptyState();
    if (this.#options.isAlone) Revisions.deferChecksum(state.store);
    this.machine.state = await readSnapshot(this.#offHeap.whileReading(data, state.store), state);
    this.#isDropped = false;
    this.#storeReplaced();
  };

  /** Resolves once `machine.state` can be read. Waits only if the store was dropped to make room for a snapshot. */
  async untilReadable(options: CallOptions): Promise<void> {
    while (this.#isDropped) await this.#sync(options);
  }

  get isImporting(): boolean {
    return this.machine.state.import?.copy !== undefined;
  }

  #followDivergence({ divergence }: ReplicaStatus): void {
    const refuses = divergence?.verdict === 'diverged' && this.#options.onDivergence !== 'warn';
    const begins = refuses && this.whyDiverged === undefined;
    this.whyDiverged = refuses ? divergence.message : undefined;
    if (begins) this.onDiverged.forEach((listener) => listener());
  }

  /**
   * Throws if this server's state has diverged, unless `onDivergence` is `warn`. The replica has the same check, but
   * stale reads and watches bypass the replica.
   */
  #refuseIfDiverged(): void {
    if (this.whyDiverged !== undefined) throw nothingDone('diverged', this.whyDiverged);
  }

  /**
   * Whether the heap can hold the current store and that of an incoming snapshot together. The snapshot's size is
   * unknown until it is read, so assume a full quota, or the current size if servers with larger quotas have filled the
   * store further.
   */
  get #hasRoomForSecondStore(): boolean {
    const { bytes } = this.machine;
    const expectedBytes = Math.max(bytes, this.quota.bytes);
    return bytes + expectedBytes <= this.quota.capacityBytes;
  }

  /**
   * Frees the keys and leases to make room for a snapshot. The revision numbers, the feature level and the client
   * addresses are kept, because responses such as the status and the member list still need them.
   */
  #dropStore(): void {
    const { store: dropped, clientUrls, level = 1 } = this.machine.state;
    const store = new Revisions();
    store.revision = dropped.revision;
    store.compacted = dropped.compacted;
    this.index.suspend(store);
    this.machine.state = { store, leases: new Map(), clientUrls, level };
    this.#upkeep.leaseClock.dropIndex();
    this.#isDropped = true;
  }

  #storeReplaced(): void {
    this.#sweepInSlices();
    this.#upkeep.leaseClock.restored();
    this.index.replace(this.machine.state.store);
    this.#changed();
  }

  #changed(): void {
    for (const listener of this.onChanged) listener();
  }

  async call<M extends Method>(method: M, request: Request<M>, options: NodeOptions<M>): Promise<Response<M>> {
    if (method !== 'status') this.#refuseIfDiverged();
    validateSize(method, request, this.quotaBytes);
    this.#upkeep.expireAfterStall(this.#replica);
    // After a stall of this process, expiries of leases may be on their way through the log. A write is ordered behind
    // them, but a linearizable read must wait, or it would see the keys of expired leases.
    const { expiring } = this.#upkeep;
    const mustWait = expiring && isRead(method, request) && !isLocal(method, request);
    const limited = mustWait ? { ...options, ...(await waitWithin(this.clock, expiring, options)) } : options;
    const response = await this.#handlers[method](request, limited);
    const header = (response.header ??= this.header());
    header.clusterId = this.#ids.clusterId;
    header.memberId = this.#ids.memberId;
    header.raftTerm = this.#term;
    return response;
  }

  async *watch(request: pb.WatchCreateRequest, signal: AbortSignal): AsyncGenerator<Event[]> {
    const queue: [pb.WatchResponse, () => void][] = [];
    let wake = (): void => {};
    const onEnd = (): void => wake();
    const stream = new WatchStream(this, {
      send: (response, taken) => {
        queue.push([response, taken]);
        wake();
      },
    });
    // Use `follow` instead of an abort listener: the watches of all jobs of a client share one signal, and Node warns
    // when a signal has more than ten listeners.
    const unfollow = follow({ abort: onEnd }, signal);
    this.onDiverged.add(onEnd);
    try {
      stream.create({ ...request, fragment: false });
      while (!signal.aborted) {
        this.#refuseIfDiverged();
        if (queue.length === 0) await new Promise<void>((resolve) => (wake = resolve));
        // Dequeue one response at a time, so that a paused consumer keeps in memory only the responses that still count
        // as unread.
        while (queue.length > 0 && this.whyDiverged === undefined) {
          const [{ canceled, cancelReason, compactRevision, events }, taken] = queue.shift()!;
          if (canceled) throw compactRevision ? new EtcdError('compacted') : new SynodError('refused', cancelReason);
          if (events.length > 0) yield events;
          taken();
        }
      }
    } finally {
      unfollow();
      this.onDiverged.delete(onEnd);
      stream.close();
    }
  }

  endsTtlLeases(): boolean {
    return (this.machine.state.level ?? 1) > 1;
  }

  hasLockCalls(): boolean {
    return (this.machine.state.level ?? 1) >= lockLevel;
  }

  /** The backend of a client in this process. */
  backend(close: () => Promise<void>): Backend {
    const [call, watch] = [this.call.bind(this), this.watch.bind(this)];
    return {
      call,
      watch,
      endsTtlLeases: () => this.endsTtlLeases(),
      hasLockCalls: () => this.hasLockCalls(),
      hasIncrement: () => true,
      close,
    };
  }

  /**
   * Whether this server is still catching up after joining or replacing a member. Its state is then too old even for a
   * stale read.
   */
  get isJoining(): boolean {
    return this.#replica?.hasCaughtUp === false;
  }

  get #term(): bigint {
    return BigInt(this.#replica?.term || 1);
  }

  header(revision: number = this.machine.state.store.revision): pb.ResponseHeader {
    const { clusterId, memberId } = this.#ids;
    return { clusterId, memberId, revision: BigInt(revision), raftTerm: this.#term };
  }

  /** Lists the members in etcd's format. `scheme` is the URL scheme of their peer addresses, `http` or `https`. */
  members(scheme: string): pb.Member[] {
    return this.#replica.status().members.map(({ id, address, role }) => {
      const url = this.machine.state.clientUrls.get(id);
      const [peerURLs, clientURLs] = [[`${scheme}://${address}`], url ? [url] : []];
      return { ID: this.#idOf(id), name: id, peerURLs, clientURLs, isLearner: role !== 'voter' };
    });
  }

  readonly #handlers: Handlers = {
    range: async (request, options) => {
      validateRange(request);
      if (!request.serializable) await this.#sync(options);
      if (this.isJoining || this.#isDropped) await this.#sync(options);
      if (options.beforeRead) await options.beforeRead();
      if (this.#isDropped) await this.untilReadable(options);
      this.#refuseDuringImport();
      return request.rangeEnd.length === 0 ? accepted(this.machine.range(request)) : this.#readInSlices(request);
    },
    put: (request, options) => {
      validatePut(request);
      return this.#submit('put', request, options);
    },
    deleteRange: (request, options) => {
      validateKey(request.key);
      return this.#submit('deleteRange', request, options);
    },
    txn: async (request, options) => {
      validateTxn(request);
      if (!isRead('txn', request)) {
        // A failed `bind` must not fail the transaction. The lease then only stays until its TTL ends.
        for (const id of unmarkedRecordLeasesOf(request)) this.#bind(id, options)?.catch(() => {});
        return this.#submit('txn', request, options);
      }
      const ranges = [...request.success, ...request.failure].map((each) => each.request!.value as pb.RangeRequest);
      if (ranges.length === 0 || !ranges.every(({ serializable }) => serializable)) await this.#sync(options);
      if (this.isJoining || this.#isDropped) await this.#sync(options);
      await options.beforeRead?.();
      if (this.#isDropped) await this.untilReadable(options);
      this.#refuseDuringImport();
      return accepted(this.machine.txn(request));
    },
    increment: async (request, options) => ({ header: undefined, count: await this.#increments.run(request, options) }),
    compact: (request, options) => this.#submit('compact', request, options),
    leaseGrant: async ({ ID: given, TTL }, options) => {
      const ID = given || newLeaseId(this.#options.random);
      const granted = this.#submit('leaseGrant', { ID, TTL }, options).catch((error: SynodError) => {
        if (!error.definite) options.onLate?.({ header: undefined, ID, TTL, error: '' });
        throw error;
      });
      const bind = (): Promise<unknown> | undefined => (endsWithKey(ID) ? this.#bind(ID, options) : undefined);
      // Submit `bind` together with the grant if possible. Otherwise try again after the grant: a lagging server may
      // learn only by then that the feature level allows it.
      const [response] = await Promise.all([granted, bind() ?? granted.then(bind)]);
      return response;
    },
    import: async (request, options) => {
      await this.#sync(options);
      if ((this.machine.state.level ?? 1) < importLevel) throw new EtcdError('oldMember');
      const response = await this.#submit('import', request, options).catch((error: SynodError) => {
        throw error.code === 'invalid_argument' ? new EtcdError('tooLarge') : error;
      });
      const isLastStep = request.totals !== undefined;
      if (isLastStep) await this.#bindAfterImport();
      return response;
    },
    leaseRevoke: (request, options) => this.#submit('leaseRevoke', request, options),
    leaseKeepAlive: (request, options) => this.#submit('leaseKeepAlive', request, options),
    lockJoin: (request, options) => {
      if (!this.hasLockCalls()) throw notOffered;
      return this.#submit('lockJoin', request, options);
    },
    lockLeave: ({ name, lease, spareTtl }, options) => {
      if (!this.hasLockCalls()) throw notOffered;
      const spare = spareTtl > 0 ? newLeaseId(this.#options.random) : 0n;
      const left = this.#submit('lockLeave', { name, lease, spareTtl, spare }, options);
      if (!options.onLate) return left;
      return left.catch((error: SynodError) => {
        if (!error.definite) options.onLate?.({ header: undefined, spare, spareTtl });
        throw error;
      });
    },
    leaseTimeToLive: async ({ ID, keys: wantsKeys }, options) => {
      await this.#sync(options);
      const lease = this.machine.state.leases.get(ID);
      this.#refuseDuringImport();
      if (!lease) return { header: undefined, ID, TTL: -1n, grantedTTL: 0n, keys: [] };
      const keys = wantsKeys ? [...lease.keys].sort().map((key) => Buffer.from(key, 'latin1')) : [];
      const TTL = BigInt(Math.floor(this.#upkeep.leaseClock.remainingMs(lease) / 1000));
      return { header: undefined, ID, TTL, grantedTTL: BigInt(lease.ttl), keys };
    },
    leaseLeases: async (_, options) => {
      await this.#sync(options);
      this.#refuseDuringImport();
      return { header: undefined, leases: [...this.machine.state.leases.keys()].map((ID) => ({ ID })) };
    },
    status: async ({ withSynodBuild }) => {
      const { id, leader, index, members, divergence } = this.#replica.status();
      const errors = leader === undefined ? ['etcdserver: no leader'] : [];
      if (divergence) errors.push(divergence.message);
      // Only the `synod` CLI, which sets `withSynodBuild`, gets the warning, because etcd's tools may take a server
      // with errors out of service.
      const warning = withSynodBuild ? (this.#replica.diskProblem ?? writeWarning(this)) : undefined;
      if (warning !== undefined) errors.push(warning);
      const bytes = BigInt(Math.max(1, this.machine.bytes)); // etcdctl divides by it
      return {
        header: undefined,
        version: etcdVersion,
        dbSize: bytes,
        dbSizeInUse: bytes,
        leader: leader === undefined ? 0n : this.#idOf(leader),
        raftIndex: BigInt(index),
        raftAppliedIndex: BigInt(index),
        raftTerm: this.#term,
        errors,
        isLearner: members.some((member) => member.id === id && member.role !== 'voter'),
        ...(withSynodBuild && { synodBuild: ownBuild() }),
      };
    },
  };

  /**
   * Applies a command and measures how long that takes. A write of many keys blocks the event loop, because it is
   * atomic. No lease can be renewed meanwhile, so that time is not counted against the leases.
   */
  #applyTimed(command: Command, position: FullPosition): Result {
    const { store } = this.machine.state;
    const [start, changes] = [this.clock.now(), store.log.length];
    const result = this.machine.apply(command, position);
    if (store.log.length - changes > sliceKeys) {
      this.index.notify();
      this.#upkeep.leaseClock.stalled(this.clock.now() - start);
    }
    return result;
  }

  async #readInSlices(request: pb.RangeRequest): Promise<pb.RangeResponse> {
    const { store } = this.machine.state;
    const slices = accepted(refuseRange(store, request) ?? rangeInSlices(store, request, sliceKeys));
    for (;;) {
      const step = slices.next();
      if (step.done) return step.value;
      await nextTurn(this.clock);
    }
  }

  /**
   * Refuses a read while an import is unfinished. Call it after any `sync`. Writes are refused by the state machine.
   */
  #refuseDuringImport(): void {
    if (this.isImporting) throw new EtcdError('importing');
  }

  #sweepInSlices(): void {
    Revisions.indexOf(this.machine.state.store).defer = (task) => this.clock.soon(task);
  }

  #sync(options: CallOptions): Promise<void> {
    return this.#replica.sync(limitsOf(options));
  }

  #submit<M extends LoggedMethod>(type: M, request: Request<M>, options: CallOptions): Promise<Response<M>> {
    // Do not compact automatically ahead of a client's compaction, which would fail if its revision were already
    // compacted.
    if (type !== 'compact') this.#upkeep.makeRoom(this.#replica);
    const quotaBytes = this.quotaBytes + backlogRoomFor(this.machine, this.quotaBytes, type, request);
    const command = { type, request, quotaBytes } as Command;
    return this.#replica.submit(command, limitsOf(options)).then((result) => {
      if (result === 'noSpace' && this.heapAdvice) throw new EtcdError('noSpace', 'synod', true, this.heapAdvice);
      return accepted(result as Response<M> | Refusal);
    });
  }

  /** Makes a lease end after it has lost its last key. Returns undefined if the feature level does not allow that. */
  #bind(id: bigint, options: CallOptions): Promise<unknown> | undefined {
    if (!this.endsTtlLeases()) return undefined;
    return this.#replica.submit({ type: 'bind', id }, limitsOf(options));
  }

  /**
   * Binds the leases of the imported records. The import is complete and cannot be run again, so this never rejects,
   * and goes on in the background if it takes long. If this server fails before it has answered, the client repeats the
   * last step, and the server that gets it binds the rest.
   */
  async #bindAfterImport(): Promise<void> {
    const bound = bindImportedRecords(this.machine.state, (id) => this.#bind(id, { timeoutMs: importBindMs.timeout }));
    // A lease that is not bound still ends with its TTL.
    const ended = bound.catch(() => {});
    await waitWithin(this.clock, ended, { timeoutMs: importBindMs.wait }).catch(() => {});
  }

  #idOf(server: string): bigint {
    return createHash('sha256').update(`${this.#options.cluster}/${server}`).digest().readBigUInt64BE();
  }
}

function isConflict(result: Result): boolean {
  return typeof result === 'object' && 'succeeded' in result && !result.succeeded;
}

function accepted<T extends object>(result: T | Refusal): T {
  if (typeof result === 'string') throw new EtcdError(result);
  return result;
}

/**
 * Picks the options to pass to the replica. A stray `id` among a client's options could make the replica take the write
 * for a retry, and skip it.
 */
function limitsOf({ signal, timeoutMs }: CallOptions): CallOptions {
  return { signal, timeoutMs };
}
