import { createHash } from 'node:crypto';
import { SynodError } from '@synod/kernel';
import type { CallOptions, FullPosition, Replica } from '@synod/replica';
import { every, realClock, type KvClock } from '../clock.js';
import { EtcdError, hasCode, type Refusal } from '../errors.js';
import { isRead, newLeaseId } from '../protocol.js';
import type { Backend, Event, Method, pb, Request, Response } from '../protocol.js';
import type { Command, LoggedMethod } from '../store/commands.js';
import { KvMachine } from '../store/kv-machine.js';
import { validateKey, validatePut, validateRange, validateTxn } from '../store/validate.js';
import { LeaseClock } from './lease-clock.js';
import { WatchIndex } from './watch-index.js';
import { WatchStream } from './watch-stream.js';

/** The version in `Status`. Kubernetes asks a watch for its progress only from 3.4.31 or 3.5.13 on. */
const etcdVersion = '3.5.13';
const upkeep = { everyMs: 100, timeoutMs: 5_000, expiriesAtOnce: 1_000 };

type Result = ReturnType<KvMachine['apply']>;
type Handlers = { readonly [M in Method]: (request: Request<M>, options: CallOptions) => Promise<Response<M>> };

export interface KvNodeOptions {
  readonly cluster: string;
  readonly id: string;
  readonly quotaBytes: number;
  readonly keepRevisions: number;
  /** Times leases and upkeep. Default: the process's own clock. */
  readonly clock?: KvClock;
}

/**
 * One server of the store. Pass `apply`, `snapshot` and `restore` to a replica, and the replica to `attach`. Writes go
 * through its log, and reads follow a `sync`.
 */
export class KvNode implements Omit<Backend, 'close'> {
  readonly machine = new KvMachine();
  readonly index = new WatchIndex(this.machine.state.store);
  readonly clock: KvClock;
  /** Where clients reach this server. It is recorded in the store, so that every server can list it. */
  clientUrl: string | undefined;
  readonly #options: KvNodeOptions;
  readonly #leaseClock: LeaseClock;
  readonly #ids: Pick<pb.ResponseHeader, 'clusterId' | 'memberId'>;
  #replica!: Replica<Command, Result>;
  #isBusy = false;

  constructor(options: KvNodeOptions) {
    this.#options = options;
    this.clock = options.clock ?? realClock;
    this.#leaseClock = new LeaseClock(this.clock);
    this.#ids = { clusterId: this.#idOf(''), memberId: this.#idOf(options.id) };
  }

  get replica(): Replica<Command, Result> {
    return this.#replica;
  }

  attach(replica: Replica<Command, Result>): void {
    this.#replica = replica;
    // Nobody could renew a lease while there was no majority.
    replica.on('majority', () => this.#leaseClock.restart());
    const stop = every(this.clock, upkeep.everyMs, () => this.#keepUp(), { background: true });
    void replica.ended.then(stop);
  }

  readonly apply = (command: Command, position: FullPosition): Result => {
    if (command.type === 'compact') this.index.notify();
    const result = this.machine.apply(command, position);
    if (command.type === 'leaseGrant' || command.type === 'leaseKeepAlive') {
      const lease = this.machine.state.leases.get(command.request.ID);
      if (lease?.renewal === position.index) this.#leaseClock.renewed(lease);
    }
    if (position.last) queueMicrotask(this.index.notify);
    return result;
  };

  readonly snapshot = (): AsyncIterable<Uint8Array> => this.machine.snapshot();

  readonly restore = async (data: AsyncIterable<Uint8Array>): Promise<void> => {
    await this.machine.restore(data);
    this.#leaseClock.restart();
    this.index.replace(this.machine.state.store);
  };

  async call<M extends Method>(method: M, request: Request<M>, options: CallOptions): Promise<Response<M>> {
    const response = await this.#handlers[method](request, options);
    response.header = this.header(Number(response.header?.revision ?? this.machine.state.store.revision));
    return response;
  }

  async *watch(request: pb.WatchCreateRequest, signal: AbortSignal): AsyncGenerator<Event[]> {
    const queue: [pb.WatchResponse, () => void][] = [];
    let wake = (): void => {};
    const onAbort = (): void => wake();
    const stream = new WatchStream(this, { send: (...sent) => void (queue.push(sent), wake()) });
    signal.addEventListener('abort', onAbort);
    try {
      stream.create({ ...request, fragment: false });
      while (!signal.aborted) {
        if (queue.length === 0) await new Promise<void>((resolve) => (wake = resolve));
        for (const [{ canceled, cancelReason, compactRevision, events }, taken] of queue.splice(0)) {
          if (canceled) throw compactRevision ? new EtcdError('compacted') : new SynodError('refused', cancelReason);
          if (events.length > 0) yield events;
          taken();
        }
      }
    } finally {
      signal.removeEventListener('abort', onAbort);
      stream.close();
    }
  }

  /** Paxos ballots are not public, and no client needs more than a term that never falls. */
  header(revision: number = this.machine.state.store.revision): pb.ResponseHeader {
    const { clusterId, memberId } = this.#ids;
    return { clusterId, memberId, revision: BigInt(revision), raftTerm: 1n };
  }

  /** `scheme`: that of the links between the servers. */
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
      if (!request.serializable) await this.#replica.sync(options);
      return accepted(this.machine.range(request));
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
      if (!isRead('txn', request)) return this.#submit('txn', request, options);
      const ranges = [...request.success, ...request.failure].map((each) => each.request!.value as pb.RangeRequest);
      if (ranges.length === 0 || !ranges.every(({ serializable }) => serializable)) await this.#replica.sync(options);
      return accepted(this.machine.txn(request));
    },
    compact: (request, options) => this.#submit('compact', request, options),
    leaseGrant: ({ ID, TTL }, options) => this.#submit('leaseGrant', { ID: ID || newLeaseId(), TTL }, options),
    leaseRevoke: (request, options) => this.#submit('leaseRevoke', request, options),
    leaseKeepAlive: (request, options) => this.#submit('leaseKeepAlive', request, options),
    leaseTimeToLive: async ({ ID, keys: wantsKeys }, options) => {
      await this.#replica.sync(options);
      const lease = this.machine.state.leases.get(ID);
      if (!lease) return { header: undefined, ID, TTL: -1n, grantedTTL: 0n, keys: [] };
      const keys = wantsKeys ? [...lease.keys].sort().map((key) => Buffer.from(key, 'latin1')) : [];
      const TTL = BigInt(Math.floor(this.#leaseClock.remainingMs(lease) / 1000));
      return { header: undefined, ID, TTL, grantedTTL: BigInt(lease.ttl), keys };
    },
    leaseLeases: async (_, options) => {
      await this.#replica.sync(options);
      return { header: undefined, leases: [...this.machine.state.leases.keys()].map((ID) => ({ ID })) };
    },
    status: async () => {
      const { id, leader, index, members } = this.#replica.status();
      const bytes = BigInt(this.machine.bytes);
      return {
        header: undefined,
        version: etcdVersion,
        dbSize: bytes,
        dbSizeInUse: bytes,
        leader: leader === undefined ? 0n : this.#idOf(leader),
        raftIndex: BigInt(index),
        raftAppliedIndex: BigInt(index),
        raftTerm: 1n,
        errors: leader === undefined ? ['etcdserver: no leader'] : [],
        isLearner: members.some((member) => member.id === id && member.role !== 'voter'),
      };
    },
  };

  #submit<M extends LoggedMethod>(type: M, request: Request<M>, options: CallOptions): Promise<Response<M>> {
    const command = { type, request, quotaBytes: this.#options.quotaBytes } as Command;
    return this.#replica.submit(command, options).then(
      (result) => accepted(result as Response<M> | Refusal),
      (error: Error) => {
        throw hasCode(error, 'invalid_argument') && error.message.includes('too large')
          ? new EtcdError('tooLarge')
          : error;
      },
    );
  }

  /** Submits what is due. A command that fails is due again at the next call. */
  #keepUp(): void {
    if (this.#isBusy) return;
    const commands = this.#due();
    if (commands.length === 0) return;
    this.#isBusy = true;
    const submitted = commands.map((command) => this.#replica.submit(command, { timeoutMs: upkeep.timeoutMs }));
    void Promise.allSettled(submitted).then(() => (this.#isBusy = false));
  }

  /** A server that wrongly believes that it leads does no harm: an expiry names the renewal that it has waited for. */
  #due(): Command[] {
    const { id: self, quotaBytes, keepRevisions } = this.#options;
    const { store, leases, clientUrls } = this.machine.state;
    const { leader, hasMajority } = this.#replica.status();
    const commands: Command[] = [];
    if (hasMajority && (clientUrls.get(self) ?? '') !== (this.clientUrl ?? '')) {
      commands.push({ type: 'advertise', server: self, url: this.clientUrl ?? '' });
    }
    if (leader !== self) return commands;
    for (const { id, renewal } of this.#leaseClock.overdue(leases.values()).slice(0, upkeep.expiriesAtOnce)) {
      commands.push({ type: 'expire', id, renewal });
    }
    if (keepRevisions === Infinity) return commands;
    // History may take half of the room that the current keys leave.
    const isTooLarge = store.bytes - store.liveBytes > Math.max(0, quotaBytes - store.liveBytes) / 2;
    const kept = store.revision - Math.max(store.compacted, 0);
    if (isTooLarge || kept > keepRevisions * 1.1) {
      const revision = BigInt(store.revision - Math.min(keepRevisions, isTooLarge ? Math.floor(kept / 2) : kept));
      commands.push({ type: 'compact', request: { revision, physical: false }, quotaBytes });
    }
    return commands;
  }

  #idOf(server: string): bigint {
    return createHash('sha256').update(`${this.#options.cluster}/${server}`).digest().readBigUInt64BE();
  }
}

function accepted<T extends object>(result: T | Refusal): T {
  if (typeof result === 'string') throw new EtcdError(result);
  return result;
}
