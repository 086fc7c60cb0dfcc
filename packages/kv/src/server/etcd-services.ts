import type { handleUnaryCall, ServerDuplexStream, ServiceDefinition } from '@grpc/grpc-js';
import { rightsOf } from '@synod/rpc/internal/server-parts';
import type { Backlog, GrpcService } from '@synod/rpc/server';
import { status } from '@synod/rpc/internal/grpc/status';
import { every } from '../common/clock.js';
import { EtcdError, statusOf, stopped } from '../protocol/errors.js';
import type { KvNode } from '../node/kv-node.js';
import { WatchStream } from '../node/watch-stream.js';
import { pb, type Method } from '../protocol/protocol.js';
import { endStatus, whyClosed } from './availability.js';
import { BatchCalls } from './batch-calls.js';
import { definitions, sharedEvents } from './encoding.js';
import { Elections } from './elections.js';
import { operatorCalls } from './operator-calls.js';
import { demandKeys } from './rights.js';
import { callOptions, type Port } from './serve-request.js';
import { snapshotCall } from './snapshot-call.js';
import { Turns, type Account } from './turns.js';
import { lacksLeader, unary } from './unary-call.js';

/** How often an idle watcher with `progressNotify` is sent the current revision. */
const progressMs = 5_000;
/** A stream of lease renewals is not read while so many of its requests wait for their response. */
const maxWaiting = 1_024;
/** The bytes that are counted for a lease renewal until the client has read its response. */
const renewalBytes = 2 << 10;
/**
 * The HTTP/2 flow-control window of the services that receive values. At least half of the window is always free, which
 * is enough for the largest request.
 */
const windowBytes = 4 << 20;

type Duplex = ServerDuplexStream<unknown, unknown>;

/** Serves etcd's protocol from a node. */
export class EtcdServices {
  readonly services: readonly GrpcService[];
  readonly #node: KvNode;
  readonly #port: Port;
  readonly #batches = new Set<BatchCalls>();
  readonly #toEvent = sharedEvents();
  readonly #watchers = { bytes: 0 };
  readonly #streams = new Map<Duplex, WatchStream | undefined>();
  readonly #stopProgress: () => void;
  readonly #elections: Elections;
  #isClosed = false;

  /** `scheme` is the URL scheme of the peer addresses in the member list, `http` or `https`. */
  constructor(node: KvNode, scheme: string) {
    this.#node = node;
    const { hasMajority } = node.replica.status();
    this.#port = { node, turns: new Turns(node.clock), hasMajority, hadMajority: hasMajority, batchedCalls: 0 };
    node.replica.on('majority', ({ hasMajority }) => {
      this.#port.hasMajority = hasMajority;
      this.#port.hadMajority ||= hasMajority;
      for (const call of this.#streams.keys())
        if (lacksLeader(this.#port, call)) this.#fail(call, new EtcdError('noLeader'));
    });
    node.onDiverged.add(() => {
      for (const call of this.#streams.keys()) this.#fail(call, new EtcdError('diverged'));
    });
    const reportProgress = (): void => this.#streams.forEach((stream) => stream?.reportProgress());
    this.#stopProgress = every(node.clock, progressMs, reportProgress, { background: true });
    const memberList: handleUnaryCall<pb.MemberListRequest, pb.MemberListResponse> = ({ request }, respond) => {
      (request.linearizable ? node.replica.sync(callOptions) : Promise.resolve()).then(
        () => respond(null, { header: node.header(0), members: node.members(scheme) }),
        (error) => respond(statusOf(error)),
      );
    };
    const alarm: handleUnaryCall<pb.AlarmRequest, pb.AlarmResponse> = ({ request }, respond) => {
      if (request.action === pb.AlarmRequest_AlarmAction.GET) respond(null, { header: node.header() });
      else respond({ code: status.UNIMPLEMENTED, details: 'Synod has no alarms to raise or clear' });
    };
    const unaries = (...methods: Method[]): GrpcService['implementation'] =>
      Object.fromEntries(methods.map((method) => [method, unary(this.#port, method)]));
    const { authenticate, roleList, memberRemove, ...maintenance } = operatorCalls(this.#port, scheme);
    this.#elections = new Elections(this.#port);
    this.services = [
      { ...service(definitions.kv, unaries('range', 'put', 'deleteRange', 'txn', 'compact')), windowBytes },
      service(definitions.watch, { watch: this.#watch }),
      service(pb.LeaseService, {
        ...unaries('leaseGrant', 'leaseRevoke', 'leaseTimeToLive', 'leaseLeases'),
        leaseKeepAlive: this.#keepAlive,
      }),
      { ...service(pb.ImportService, unaries('import')), windowBytes },
      service(pb.ClusterService, { memberList, memberRemove }),
      service(pb.AuthService, { authenticate, roleList }),
      service(pb.LockService, this.#elections.lock),
      { ...service(pb.ElectionService, this.#elections.election), windowBytes },
      service(pb.MaintenanceService, {
        ...unaries('status'),
        ...maintenance,
        alarm,
        snapshot: snapshotCall(this.#port),
      }),
      { ...service(definitions.batch, { batch: this.#batch }), joinsWrites: false, windowBytes },
    ];
  }

  /**
   * Counts the memory that open calls hold. While unread responses are at their limit, the gRPC host is quicker to
   * reset stalled calls.
   */
  get backlog(): Backlog {
    return this.#port.turns.backlog;
  }

  /**
   * Ends the streams of watches, renewals and batches, and the calls that wait for a lock or an election, so that their
   * clients go to another server.
   */
  close(): void {
    this.#stopProgress();
    for (const batch of this.#batches) batch.close();
    for (const call of this.#streams.keys()) this.#fail(call, stopped);
    this.#elections.close();
    this.#isClosed = true;
  }

  readonly #batch = (call: ServerDuplexStream<Buffer, pb.BatchResponse>): void => {
    const batch = new BatchCalls(this.#port, call);
    this.#batches.add(batch);
    call.once('cancelled', () => this.#batches.delete(batch));
  };

  readonly #watch = (call: ServerDuplexStream<pb.WatchRequest, pb.WatchResponse>): void => {
    const account = this.#port.turns.open(call, 'stream');
    const stream: WatchStream = new WatchStream(this.#node, {
      watchers: this.#watchers,
      toEvent: this.#toEvent,
      isPressed: account.isPressed,
      admits: account.admits,
      send: (response, taken, bytes) => {
        if (!this.#streams.has(call)) return;
        const release = account.hold(bytes);
        call.write(response, () => {
          release();
          taken();
          if (!stream.isFull) call.resume();
        });
      },
    });
    if (!this.#open(call, account, stream)) return;
    let unsynced = 0;
    const syncProgress = async (): Promise<void> => {
      while (unsynced > 0) {
        const count = unsynced;
        await this.#node.replica.sync(callOptions).then(
          () => stream.requestProgress(count),
          () => {},
        );
        unsynced -= count;
      }
    };
    const create = (request: pb.WatchCreateRequest): void => {
      try {
        demandKeys(rightsOf(call), 'read', request);
      } catch (error) {
        return stream.refuse(`rpc error: code = PermissionDenied desc = ${statusOf(error).details}`);
      }
      stream.create(request);
    };
    // A client that has closed its sending side still gets events. So the stream ends here only if it has no watchers.
    call.on('end', () => {
      if (stream.isEmpty && this.#streams.delete(call)) call.end();
    });
    call.on('data', ({ requestUnion: request }: pb.WatchRequest) => {
      if (this.#node.isImporting) this.#fail(call, new EtcdError('importing'));
      if (!this.#streams.has(call)) return;
      if (request?.$case === 'createRequest') {
        create(request.value);
      } else if (request?.$case === 'cancelRequest') {
        stream.cancel(request.value.watchId);
      } else if (request && stream.isAhead) {
        // This is a progress request, and a watcher starts at a future revision. This server may merely be lagging, so
        // it syncs before it answers.
        if (++unsynced === 1) void syncProgress();
      } else if (request) {
        stream.requestProgress();
      }
      if (stream.isFull) call.pause();
    });
  };

  readonly #keepAlive = (call: ServerDuplexStream<pb.LeaseKeepAliveRequest, pb.LeaseKeepAliveResponse>): void => {
    const account = this.#port.turns.open(call, 'stream');
    if (!this.#open(call, account)) return;
    let responded = Promise.resolve();
    let waiting = 0;
    const isFull = (): boolean => waiting >= maxWaiting || (waiting > 1 && account.isPressed());
    call.on('data', (request: pb.LeaseKeepAliveRequest) => {
      const release = account.hold(renewalBytes);
      const taken = (): void => {
        release();
        waiting--;
        if (!isFull()) call.resume();
      };
      waiting++;
      if (isFull()) call.pause();
      const renewed = this.#node.call('leaseKeepAlive', request, callOptions).catch((error) => this.#fail(call, error));
      responded = Promise.all([renewed, responded]).then(([response]) => {
        if (response && this.#streams.has(call)) call.write(response, taken);
      });
    });
    call.on('end', () => {
      void responded.then(() => {
        if (this.#streams.delete(call)) call.end();
      });
    });
  };

  /** Registers a new stream. Fails it and returns false if the server cannot serve it now. */
  #open(call: Duplex, account: Account, stream?: WatchStream): boolean {
    this.#streams.set(call, stream);
    call.once('cancelled', () => {
      this.#streams.delete(call);
      stream?.close();
      account.close();
    });
    const refusal = this.#isClosed ? stopped : whyClosed(this.#node);
    if (refusal) this.#fail(call, refusal);
    if (lacksLeader(this.#port, call)) this.#fail(call, new EtcdError('noLeader'));
    return this.#streams.has(call);
  }

  #fail(call: Duplex, error: unknown): void {
    this.#streams.get(call)?.close();
    if (this.#streams.delete(call)) call.emit('error', endStatus(this.#port, error));
  }
}

function service(definition: ServiceDefinition, implementation: GrpcService['implementation']): GrpcService {
  const name = Object.values(definition)[0]!.path.split('/')[1]!;
  return { name, definition, implementation, countsPausedCalls: true, joinsWrites: true };
}
