import { EventEmitter } from 'node:events';
import { Metadata, status, type MethodDefinition, type StatusObject } from '@grpc/grpc-js';
import { SynodError, type Random } from '@synod/kernel';
import { wireOf } from '../protocol/wire.js';
import { Channel } from '../client/remote/channel.js';
import { KvClient } from '../client/kv-client.js';
import { withJobs } from '../jobs/client-jobs.js';
import type { Attempt } from '../client/remote/pending-call.js';
import { RemoteBackend } from '../client/remote/remote-backend.js';
import { follow } from '../common/signals.js';
import { needsLeader } from '../client/remote/grpc-transport.js';
import { connectMs, errorOf } from '../client/remote/transport.js';
import type { Stream, StreamListener, Transport, UnaryOptions } from '../client/remote/transport.js';
import { after } from '../common/clock.js';
import type { KvNode } from '../node/kv-node.js';
import { isLocal, isRead, pb, type Method, type Request, type Response } from '../protocol/protocol.js';
import { EtcdServices } from '../server/etcd-services.js';
import { callOptions } from '../server/serve-request.js';
import type { ClientProcess } from './client-process.js';

/** A message from the client, or how it ends its side of the call. */
type Sent = Buffer | 'end' | 'cancel';
/** A message from the server, or the status that ends its call. */
type Reply = Buffer | Pick<StatusObject, 'code' | 'details'>;
type Handler = (call: EventEmitter, respond?: (error: StatusObject | null, response: object) => void) => void;

/** The client port of one run of a server: its real services, without gRPC. */
export class MemoryPort {
  readonly node: KvNode;
  readonly services: EtcdServices;
  isOpen = true;
  /** Called when the server ends. */
  readonly onEnd = new Set<() => void>();
  readonly #methods = new Map<string, { wire: MethodDefinition<object, object>; handle: Handler }>();

  /**
   * With `takesBatches` false, the port lacks Synod's batch service, as etcd and release 0.2.0 do. With `omitsLeases`,
   * it leaves the leases out of `keysOnly` reads, as etcd 3.7 does.
   */
  constructor(node: KvNode, takesBatches = true, omitsLeases = false) {
    const etcd = new EtcdServices(node, 'http');
    this.node = node;
    this.services = etcd;
    for (const { definition, implementation } of etcd.services) {
      for (const [name, wire] of Object.entries<MethodDefinition<object, object>>(definition)) {
        this.#methods.set(wire.path, { wire, handle: implementation[name] as Handler });
      }
    }
    if (!takesBatches) this.#methods.delete(pb.BatchService.batch.path);
    if (omitsLeases) {
      const range = this.#methods.get(pb.KVService.range.path)!;
      range.handle = withoutLeases(range.handle);
    }
    void node.replica.ended.then(() => {
      this.isOpen = false;
      etcd.close();
      this.onEnd.forEach((listener) => listener());
    });
  }

  /**
   * Opens the server's end of a call. This method and those of the returned stream must run in the server's simulated
   * process.
   */
  accept(path: string, metadata: Metadata, reply: (reply: Reply) => void): Stream {
    const { wire, handle } = this.#methods.get(path) ?? {};
    const cancel = (): void => {
      if (!call.cancelled) Object.assign(call, { cancelled: true }).emit('cancelled');
    };
    const end = (last: Reply = { code: status.OK, details: '' }): void => {
      reply(last);
      this.node.clock.soon(cancel);
    };
    const write = (response: object, taken: () => void): void => {
      reply(wire!.responseSerialize(response));
      this.node.clock.soon(taken);
    };
    const call = Object.assign(new EventEmitter(), { metadata, cancelled: false, write, end, pause() {}, resume() {} });
    call.on('error', end);
    if (!wire) end({ code: status.UNIMPLEMENTED, details: path });
    else if (wire.requestStream) handle!(call);
    const take = (message: Buffer): void => {
      const request = wire?.requestDeserialize(message);
      if (!wire || wire.requestStream) call.emit('data', request);
      else
        handle!(Object.assign(call, { request }), (error, response) => end(error ?? wire.responseSerialize(response)));
    };
    return { write: take, end: () => void call.emit('end'), cancel };
  }
}

/** Answers a range as etcd 3.7 does, whose index serves `keysOnly` unless the keys are sorted by value. */
function withoutLeases(handle: Handler): Handler {
  return (call, respond) => {
    const { keysOnly, sortTarget } = (call as EventEmitter & { request: pb.RangeRequest }).request;
    const isFromIndex = keysOnly && sortTarget !== pb.RangeRequest_SortTarget.VALUE;
    handle(call, (error, response) => {
      if (error || !isFromIndex) return respond!(error, response);
      const range = response as pb.RangeResponse;
      respond!(null, { ...range, kvs: range.kvs.map((kv) => ({ ...kv, lease: 0n })) });
    });
  };
}

/** A remote client without a network. `ports` find the server behind each endpoint, for each new connection. */
export function memoryClient(
  process: ClientProcess,
  ports: readonly (() => MemoryPort | undefined)[],
  options: { readonly random: Random; readonly timeoutMs?: number | undefined },
): KvClient {
  const endpoints = ports.map((_, i) => `memory.invalid:${i + 1}`);
  const dial = (address: string): Channel => new MemoryChannel(process, ports[endpoints.indexOf(address)]!);
  return withJobs(
    new KvClient(new RemoteBackend({ endpoints }, process, dial), options.timeoutMs, process, options.random),
  );
}

/**
 * A channel over the simulated network. Under the fault `repeat`, it delivers each repeatable request a second time.
 */
class MemoryChannel extends Channel {
  readonly #process: ClientProcess;
  readonly #find: () => MemoryPort | undefined;

  constructor(process: ClientProcess, find: () => MemoryPort | undefined) {
    super(new MemoryTransport(process, find), process);
    this.#process = process;
    this.#find = find;
  }

  override call<M extends Method>(method: M, request: Request<M>, attempt: Attempt): Promise<Response<M>> {
    const { repeatAfterMs } = this.#process;
    const node = repeatAfterMs !== undefined && attempt.mayRepeat ? this.#find()?.node : undefined;
    const repeat = (): void => void node!.call(method, request, callOptions).catch(() => {});
    if (node) this.#process.carry(() => node.clock.soon(repeat), repeatAfterMs);
    return super.call(method, request, attempt);
  }
}

class MemoryTransport implements Transport {
  readonly #process: ClientProcess;
  readonly #find: () => MemoryPort | undefined;
  readonly #closed = new AbortController();
  #port: MemoryPort | undefined;

  constructor(process: ClientProcess, find: () => MemoryPort | undefined) {
    this.#process = process;
    this.#find = find;
  }

  unary<M extends Method>(method: M, request: Request<M>, options: UnaryOptions): Promise<Response<M>> {
    const [wire, readOnly] = [wireOf(method), isRead(method, request)];
    return new Promise((resolve, reject) => {
      const { port, end } = this.#begin(options, readOnly, reject);
      if (!port) return;
      const stream = this.#connect(port, wire.path, isLocal(method, request) ? new Metadata() : needsLeader, (reply) =>
        end(() => ('code' in reply ? reject(errorOf(reply, readOnly)) : resolve(wire.responseDeserialize(reply)))),
      );
      stream.write(wire.requestSerialize(request));
    });
  }

  open(path: string, listener: StreamListener): Promise<Stream> {
    return new Promise((resolve, reject) => {
      const fail = (error: SynodError): void => (port ? listener.ended(error) : reject(error));
      const { port, end } = this.#begin({ signal: undefined, timeoutMs: Infinity }, false, fail);
      if (!port) return;
      const stream = this.#connect(port, path, needsLeader, (reply) => {
        if ('code' in reply) listener.ended(reply.code === status.OK ? undefined : errorOf(reply, false));
        else listener.received(reply);
      });
      resolve({ ...stream, cancel: () => end(() => stream.cancel()) });
    });
  }

  async clientUrls(): Promise<string[]> {
    return [];
  }

  close(): void {
    this.#closed.abort();
  }

  /**
   * Carries the messages of one call. Delays are random, but each arrival delivers the oldest pending message, so each
   * direction keeps its order.
   */
  #connect(port: MemoryPort, path: string, metadata: Metadata, take: (reply: Reply) => void): Stream {
    const process = this.#process;
    const requests: Sent[] = [];
    const replies: Reply[] = [];
    let server: Stream | undefined;
    const reply = (message: Reply): void => {
      if (!port.isOpen) return;
      replies.push(message);
      process.carry(() => process.run(() => take(replies.shift()!)));
    };
    const arrive = (): void => {
      const message = requests.shift()!;
      if (message === 'cancel') return server?.cancel();
      server ??= port.accept(path, metadata, reply);
      if (message === 'end') server.end();
      else server.write(message);
    };
    const send = (message: Sent): void => {
      requests.push(message);
      process.carry(() => port.node.clock.soon(arrive));
    };
    return { write: send, end: () => send('end'), cancel: () => send('cancel') };
  }

  /** Connects, and calls `fail` if the call is cancelled, times out or loses its connection before `end`. */
  #begin(
    { signal, timeoutMs }: UnaryOptions,
    readOnly: boolean,
    fail: (error: SynodError) => void,
  ): { port: MemoryPort | undefined; end: (settle: () => void) => void } {
    const process = this.#process;
    if (!this.#port?.isOpen) this.#port = process.isCut ? undefined : this.#find();
    const port = this.#port?.isOpen && !signal?.aborted && !this.#closed.signal.aborted ? this.#port : undefined;
    const undo: (() => void)[] = [];
    const end = (settle: () => void): void => {
      undo.splice(0).forEach((each) => each());
      settle();
    };
    const failWith = (code: SynodError['code'], message: string) => (): void => {
      if (undo.length > 0) end(() => fail(new SynodError(code, message, { definite: readOnly || !port })));
    };
    const lose = (): void => process.soon(failWith('unavailable', 'the connection was lost'));
    const onReset = (): void => {
      this.#port = undefined;
      lose();
    };
    const onEnd = (): void => process.carry(lose);
    process.onReset.add(onReset);
    port?.onEnd.add(onEnd);
    undo.push(() => {
      process.onReset.delete(onReset);
      port?.onEnd.delete(onEnd);
    });
    const limitMs = port ? timeoutMs : Math.min(timeoutMs, process.isCut ? connectMs : 1);
    const expire = port ? failWith('deadline', 'no answer in time') : failWith('unavailable', 'it cannot be reached');
    if (limitMs < Infinity) undo.push(after(process, limitMs, expire));
    undo.push(follow({ abort: () => process.soon(failWith('cancelled', 'cancelled')) }, signal, this.#closed.signal));
    return { port, end };
  }
}
