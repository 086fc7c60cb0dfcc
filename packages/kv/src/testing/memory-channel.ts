import { SynodError, type Random } from '@synod/kernel';
import type { AttemptOptions, Channel, WatchCall } from '../client/channel.js';
import { KvClient } from '../client/kv-client.js';
import { RemoteBackend } from '../client/remote-backend.js';
import { follow } from '../client/signals.js';
import { after, every } from '../clock.js';
import { errorIn, EtcdError, statusOf } from '../errors.js';
import type { KvNode } from '../node/kv-node.js';
import { WatchStream } from '../node/watch-stream.js';
import { isLocal, isRead, type Method, type pb, type Request, type Response } from '../protocol.js';
import type { ClientProcess } from './client-process.js';

/** As over gRPC: how long a client waits for a connection, a server for a majority, and an idle watcher for a report. */
const [connectMs, serverMs, progressMs] = [1_500, 7_000, 5_000];

/** The client port of one run of a server. */
export class MemoryPort {
  readonly node: KvNode;
  isOpen = true;
  /** Called when the server ends, and when it loses its majority. */
  readonly onEnd = new Set<() => void>();
  readonly onNoLeader = new Set<() => void>();

  constructor(node: KvNode) {
    this.node = node;
    node.replica.on('majority', ({ hasMajority }) => {
      if (!hasMajority) this.onNoLeader.forEach((listener) => listener());
    });
    void node.replica.ended.then(() => {
      this.isOpen = false;
      this.onEnd.forEach((listener) => listener());
    });
  }
}

/** A remote client without a network. `portAt` finds the server behind an endpoint, for each new connection. */
export function memoryClient(
  process: ClientProcess,
  ports: readonly (() => MemoryPort | undefined)[],
  options: { readonly random: Random; readonly timeoutMs?: number | undefined },
): KvClient {
  const endpoints = ports.map((_, i) => `memory.invalid:${i + 1}`);
  const dial = (address: string): Channel => new MemoryChannel(process, ports[endpoints.indexOf(address)]!);
  return new KvClient(new RemoteBackend({ endpoints }, process, dial), options.timeoutMs, process, options.random);
}

class MemoryChannel implements Channel {
  readonly #process: ClientProcess;
  readonly #find: () => MemoryPort | undefined;
  readonly #closed = new AbortController();
  #port: MemoryPort | undefined;

  constructor(process: ClientProcess, find: () => MemoryPort | undefined) {
    this.#process = process;
    this.#find = find;
  }

  call<M extends Method>(method: M, request: Request<M>, options: AttemptOptions): Promise<Response<M>> {
    const process = this.#process;
    return new Promise((resolve, reject) => {
      const { port, end } = this.#begin(options, isRead(method, request), reject);
      if (!port) return;
      const serve = async (): Promise<Response<M>> => {
        if (!isLocal(method, request) && !port.node.replica.status().hasMajority) throw new EtcdError('noLeader');
        return port.node.call(method, request, { timeoutMs: serverMs });
      };
      const reply = (settle: () => void): void => {
        if (port.isOpen) process.carry(() => process.run(() => end(settle)));
      };
      const succeed = (response: Response<M>): void => reply(() => resolve(response));
      const fail = (error: Error): void => reply(() => reject(errorIn(statusOf(error).details) ?? error));
      process.carry(() => port.node.clock.soon(() => void serve().then(succeed, fail)));
      if (process.repeatAfterMs === undefined || !options.mayRepeat) return;
      process.carry(() => port.node.clock.soon(() => void serve().catch(() => {})), process.repeatAfterMs);
    });
  }

  watch(request: pb.WatchCreateRequest, signal: AbortSignal): WatchCall {
    const process = this.#process;
    const [sent, arrived]: [Item[], Item[]] = [[], []];
    let wake = (): void => {};
    const take = (item: Item): void => {
      arrived.push(item);
      wake();
    };
    // Whichever message lands first carries the oldest item, so the order is kept.
    const send = (item: Item): void => {
      sent.push(item);
      process.carry(() => process.run(() => take(sent.shift()!)));
    };
    const { port, end } = this.#begin({ signal, timeoutMs: Infinity }, true, take);
    const server = port && serveWatch(port, request, send);
    const ask = (task: (() => void) | undefined): void => {
      if (task) process.carry(() => port!.node.clock.soon(task));
    };
    ask(server?.open);
    async function* responses(): AsyncGenerator<pb.WatchResponse> {
      try {
        for (;;) {
          if (arrived.length === 0) await new Promise<void>((resolve) => (wake = resolve));
          const item = arrived.shift()!;
          if (item instanceof Error) throw item;
          yield item;
        }
      } finally {
        end(() => ask(server?.close));
      }
    }
    follow({ abort: () => ask(server?.close) }, signal);
    return { responses: responses(), requestProgress: () => ask(server?.requestProgress) };
  }

  async clientUrls(): Promise<string[]> {
    return [];
  }

  close(): void {
    this.#closed.abort();
  }

  /** Connects, and calls `fail` if the call is cancelled, times out or loses its connection before `end`. */
  #begin(
    { signal, timeoutMs }: Pick<AttemptOptions, 'signal' | 'timeoutMs'>,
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

type Item = pb.WatchResponse | Error;

/** The server's end of a watch. Its functions run in the server's process. */
function serveWatch(
  { node, onNoLeader, onEnd }: MemoryPort,
  request: pb.WatchCreateRequest,
  send: (item: Item) => void,
): Record<'open' | 'close' | 'requestProgress', () => void> {
  const stream = new WatchStream(node, {
    send: (response, taken) => {
      send(response);
      node.clock.soon(taken);
    },
  });
  let state: 'new' | 'open' | 'closed' = 'new';
  let stopReports = (): void => {};
  const close = (): void => {
    state = 'closed';
    stream.close();
    stopReports();
    onNoLeader.delete(refuse);
    onEnd.delete(close);
  };
  const refuse = (): void => {
    close();
    send(new EtcdError('noLeader'));
  };
  const open = (): void => {
    if (state === 'closed') return;
    if (!node.replica.status().hasMajority) return refuse();
    state = 'open';
    onNoLeader.add(refuse);
    onEnd.add(close);
    stopReports = every(node.clock, progressMs, () => stream.reportProgress());
    stream.create(request);
  };
  const requestProgress = (): void => {
    if (state === 'open' && !stream.isAhead) stream.requestProgress();
  };
  return { open, close, requestProgress };
}
