// etcd's Lock and Election services.
import type { handleUnaryCall, UntypedServiceImplementation } from '@grpc/grpc-js';
import { status } from '@synod/rpc/internal/grpc/status';
import { EtcdError, StatusError, stopped } from '../protocol/errors.js';
import { pb, type KeyValue } from '../protocol/protocol.js';
import { weightOf } from '../store/validate.js';
import { endStatus, whyClosed } from './availability.js';
import { contend, type LockCallRequest } from './lock-call.js';
import { callBytes, deletion, ElectionCall, guarded, oldest } from './election-call.js';
import type { Port } from './serve-request.js';
import { lacksLeader, type Call } from './unary-call.js';

/** The memory limit for all calls of a port that wait for a lock or an election. Further ones are refused. */
const maxWaitingBytes = 64 << 20;

/**
 * A `contender` (Lock, Campaign) or an `observer` (Observe) may stay open indefinitely. All other calls are `brief`.
 */
type Kind = 'contender' | 'observer' | 'brief';

/** Serves etcd's Lock and Election services on one client port. */
export class Elections {
  readonly #port: Port;
  readonly #open = new Map<ElectionCall, Kind>();
  #waitingBytes = 0;
  #isClosed = false;

  constructor(port: Port) {
    this.#port = port;
    port.node.replica.on('majority', () => {
      // The loss of the majority ends only the observers that have asked for that (see `lacksLeader`). A call of Lock
      // or Campaign keeps waiting, as in etcd, because its key cannot be deleted without a majority.
      for (const [each, kind] of this.#open) {
        if (kind === 'observer' && lacksLeader(port, each.call)) each.end(new EtcdError('noLeader'));
      }
    });
    port.node.onDiverged.add(() => {
      for (const [each, kind] of this.#open) {
        if (kind !== 'brief') each.end(new EtcdError('diverged'));
      }
    });
  }

  readonly lock: UntypedServiceImplementation = {
    lock: this.#unary((call, request: LockCallRequest) => contend(this.#port, call, request), 'contender'),
    unlock: this.#unary((call, { key }: { key: Buffer }) => call.ask('deleteRange', deletion(key).value)),
  };

  readonly election: pb.ElectionServer = {
    campaign: this.#unary(async (call, request) => {
      const { header, ...leader } = await contend(this.#port, call, request);
      return { header, leader };
    }, 'contender'),
    proclaim: this.#unary(async (call, { leader, value }) => {
      const { key, rev, lease } = given(leader);
      const put = { $case: 'requestPut', value: pb.PutRequest.create({ key, value, lease }) } as const;
      // Replace a revision of 0 by -1, which never matches. A create revision of 0 would match a key that does not
      // exist.
      const response = await call.ask('txn', guarded(key, 'createRevision', rev || -1n, put));
      if (!response.succeeded) throw new StatusError(status.UNKNOWN, 'election: not leader');
      return { header: response.header };
    }),
    resign: this.#unary(async (call, { leader }) => {
      const { key, rev } = given(leader);
      return { header: (await call.ask('txn', guarded(key, 'createRevision', rev, deletion(key)))).header };
    }),
    leader: this.#unary(async (call, { name }) => {
      const { header, kvs } = await call.ask('range', oldest(name));
      if (!kvs[0]) throw new StatusError(status.UNKNOWN, 'election: no leader');
      return { header, kv: kvs[0] };
    }),
    observe: (stream) => {
      const send = (kv: KeyValue, taken: () => void) =>
        stream.write({ header: this.#port.node.header(Number(kv.modRevision)), kv }, taken);
      this.#run(stream, (call) => call.observe(stream.request.name, send), 'observer').catch((error) =>
        stream.emit('error', endStatus(this.#port, error)),
      );
    },
  };

  /** Ends the calls that wait, so that their clients go to another server. */
  close(): void {
    this.#isClosed = true;
    for (const call of this.#open.keys()) call.end(stopped);
  }

  #unary<Q, R>(
    run: (call: ElectionCall, request: Q) => Promise<NoInfer<R>>,
    kind: Kind = 'brief',
  ): handleUnaryCall<Q, R> {
    return (call, respond) => {
      this.#run(call, (own) => run(own, call.request), kind).then(
        (response) => respond(null, response),
        (error) => respond(endStatus(this.#port, error)),
      );
    };
  }

  async #run<R>(call: Call & { request: unknown }, run: (call: ElectionCall) => Promise<R>, kind: Kind): Promise<R> {
    const refusal = this.#isClosed && kind !== 'brief' ? stopped : whyClosed(this.#port.node);
    if (refusal) throw refusal;
    if (lacksLeader(this.#port, call)) throw new EtcdError('noLeader');
    // The request counts eight times, because a waiting call keeps several copies of the lock's or election's name.
    const bytes = kind === 'brief' ? 0 : callBytes + 8 * weightOf(call.request);
    if (this.#waitingBytes + bytes > maxWaitingBytes) {
      this.#port.turns.backlog.onOverload('too many calls wait for locks and elections, so further ones are refused');
      throw new EtcdError('tooManyRequests');
    }
    const own = new ElectionCall(this.#port, call);
    this.#waitingBytes += bytes;
    this.#open.set(own, kind);
    try {
      return await run(own);
    } finally {
      this.#waitingBytes -= bytes;
      this.#open.delete(own);
    }
  }
}

function given(leader: pb.LeaderKey | undefined): pb.LeaderKey {
  if (!leader) throw new StatusError(status.UNKNOWN, '"leader" field must be provided');
  return leader;
}
