// A call of the Lock and Election services, and the requests that they make of the store.
import { rightsOf } from '@synod/rpc/internal/server-parts';
import { status } from '@synod/rpc/internal/grpc/status';
import { ignoring, StatusError } from '../protocol/errors.js';
import {
  EventType,
  noBytes,
  pb,
  spanOf,
  type KeyValue,
  type Method,
  type Request,
  type Response,
} from '../protocol/protocol.js';
import { weightOf } from '../store/validate.js';
import { serveRequest, type Port } from './serve-request.js';
import { memoryOf, type Call } from './unary-call.js';

/** The bytes that are counted for a waiting call in addition to its request. */
export const callBytes = 4 << 10;

type Operation = NonNullable<pb.RequestOp['request']>;
type Field = 'createRevision' | 'modRevision';

/**
 * One call of the Lock or Election service. Its requests through `ask` obey the caller's access rights and the port's
 * memory limits.
 */
export class ElectionCall {
  readonly call: Call;
  readonly #port: Port;
  readonly #memory: ReturnType<typeof memoryOf>;
  readonly #controller = new AbortController();
  #wake = (): void => {};

  constructor(port: Port, call: Call) {
    this.call = call;
    this.#port = port;
    this.#memory = memoryOf(port, call);
    call.once('cancelled', () => this.end(new StatusError(status.CANCELLED, 'cancelled')));
  }

  /** Fires when the call is cancelled or ended, with the reason. */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  end(reason: Error): void {
    this.#controller.abort(reason);
    this.#wake();
  }

  ask<M extends Method>(method: M, request: Request<M>): Promise<Response<M>> {
    const caller = { rights: rightsOf(this.call), reserve: this.#memory.reserve };
    return new Promise((resolve, reject) => {
      serveRequest(this.#port, caller, method, request, (response) => {
        this.hold(response);
        resolve(response);
      }).catch(reject);
    });
  }

  /** Settles as `work` does, but rejects as soon as the call has ended. */
  unlessEnded<T>(work: Promise<T>): Promise<T> {
    const { signal } = this;
    return new Promise((resolve, reject) => {
      work.then(resolve, reject);
      signal.throwIfAborted();
      signal.addEventListener('abort', () => reject(signal.reason as Error), { once: true });
    });
  }

  /** Sends the key of the election's leader to the client, and again whenever its value or the leader changes. */
  async observe(name: Buffer, write: (kv: KeyValue, taken: () => void) => void): Promise<never> {
    const { signal } = this.#controller;
    const send = (kv: KeyValue) => this.#sleep(() => write(kv, this.#wake));
    const follow = async (leader: KeyValue | undefined, startRevision: bigint): Promise<void> => {
      const request = pb.WatchCreateRequest.create({ ...(leader ? { key: leader.key } : oldest(name)), startRevision });
      for await (const events of this.#port.node.watch(request, signal)) {
        this.hold(events);
        for (const { type, kv } of events) {
          leader ??= kv!;
          if (!kv!.key.equals(leader.key)) continue;
          if (type === EventType.DELETE) return;
          await send(kv!);
        }
        this.hold(undefined);
      }
    };
    for (;;) {
      signal.throwIfAborted();
      const { header, kvs } = await this.ask('range', oldest(name));
      if (kvs[0]) await send(kvs[0]);
      this.hold(undefined);
      await follow(kvs[0], header!.revision + 1n).catch(ignoring('compacted'));
    }
  }

  #release = (): void => {};

  /**
   * Releases the message that was held before, and counts `message` against the port's memory for unread responses if
   * it is larger than `callBytes`. With undefined, the earlier message is released and nothing is counted.
   */
  hold(message: unknown): void {
    const bytes = weightOf(message);
    this.#release();
    this.#release = bytes > callBytes && !this.call.cancelled ? this.#memory.account().hold(bytes) : () => {};
  }

  /** Whether this server's store has the key with this create revision. */
  #exists({ key, createRevision }: Pick<KeyValue, 'key' | 'createRevision'>): boolean {
    return this.#port.node.machine.state.store.get(key.toString('latin1'))?.create === Number(createRevision);
  }

  async untilOneIsGone(keys: Pick<KeyValue, 'key' | 'createRevision'>[]): Promise<void> {
    const { index } = this.#port.node;
    const subscribers = keys.map(({ key }) => ({
      span: spanOf({ key, rangeEnd: noBytes }),
      changed() {},
      flush: () => this.#wake(),
    }));
    for (const each of subscribers) index.add(each);
    try {
      while (keys.every((key) => this.#exists(key))) await this.#sleep();
    } finally {
      for (const each of subscribers) index.remove(each);
    }
  }

  /** Waits for `#wake`. Throws if the call has ended. */
  #sleep(begin?: () => void): Promise<void> {
    this.#controller.signal.throwIfAborted();
    return new Promise((resolve) => {
      this.#wake = resolve;
      begin?.();
    });
  }
}

export function oldest(name: Buffer): pb.RangeRequest {
  return pb.RangeRequest.create({
    key: Buffer.concat([name, Buffer.from('/')]),
    rangeEnd: Buffer.concat([name, Buffer.from('0')]),
    sortTarget: pb.RangeRequest_SortTarget.CREATE,
    sortOrder: pb.RangeRequest_SortOrder.ASCEND,
    limit: 1n,
  });
}

export function deletion(key: Buffer): Extract<Operation, { $case: 'requestDeleteRange' }> {
  return { $case: 'requestDeleteRange', value: pb.DeleteRangeRequest.create({ key }) };
}

export function equal(key: Buffer, $case: Field, value: bigint): pb.Compare {
  const target = pb.Compare_CompareTarget[$case === 'modRevision' ? 'MOD' : 'CREATE'];
  return pb.Compare.create({ key, target, targetUnion: { $case, value } });
}

export function guarded(key: Buffer, field: Field, value: bigint, request: Operation): pb.TxnRequest {
  return { compare: [equal(key, field, value)], success: [{ request }], failure: [] };
}
