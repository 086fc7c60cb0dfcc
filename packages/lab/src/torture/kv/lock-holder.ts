// A worker thread of `synod torture kv` that competes for locks, and posts a `Hold` for each turn. It has its own event
// loop, so that it can stall while the others go on.
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { parentPort, workerData } from 'node:worker_threads';
import { openKv, SynodError, type Held, type Kv } from '@synod/kv';
import { drawFrom, seededRandom } from '@synod/simulator';
import { drawOne, shuffled } from '../../nemesis/draw-fault.js';
import { monotonicTime } from '../../record/monotonic-time.js';
import { pause } from '../../record/pause.js';
import type { Hold } from './lock-audit.js';

/** Later messages to the worker are the current `ports`, or null to end it. */
export interface HolderOptions {
  readonly seed: number;
  readonly index: number;
  /** Each has a counter at the key `counter/NAME`. */
  readonly locks: readonly string[];
  /** The client ports of the servers, on loopback. */
  readonly ports: readonly number[];
}

/** How a holder outlasts its TTL: with a blocked event loop, without a network, or with renewals. */
const delays = ['stall', 'cut off', 'work'] as const;
const delayShare = 0.06;
const turnsPerClient = 10;

/** These holders stall and lose their locks on purpose, and the report counts that. */
const silent = { debug() {}, info() {}, warn() {}, error() {} };

/** What a holder does in one turn. */
interface Plan {
  readonly lock: string;
  readonly delay: (typeof delays)[number] | undefined;
  readonly ms: number;
  /** A cut follows a renewal. Only then does an early expiry show, because a connected holder notices it in time. */
  readonly cutAfterMs: number;
}

/** Relays connections to the servers. While it is cut it holds all bytes back, so that they arrive late. */
class Network {
  readonly #relays: Server[] = [];
  readonly #sockets = new Set<Socket>();
  #isCut = false;

  /** Returns the endpoint that leads to a port. */
  async relay(port: number): Promise<string> {
    const relay = createServer({ noDelay: true }, (near) => {
      const far = connect({ port, host: '127.0.0.1', noDelay: true });
      this.#forward(near, far);
      this.#forward(far, near);
    });
    this.#relays.push(relay);
    await once(relay.listen(0, '127.0.0.1'), 'listening');
    return `127.0.0.1:${(relay.address() as AddressInfo).port}`;
  }

  setCut(isCut: boolean): void {
    this.#isCut = isCut;
    for (const socket of this.#sockets) socket[isCut ? 'pause' : 'resume']();
  }

  close(): void {
    for (const relay of this.#relays) relay.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #forward(from: Socket, to: Socket): void {
    this.#sockets.add(from);
    from.on('data', (bytes) => to.write(bytes)).on('error', () => {});
    from.on('close', () => (this.#sockets.delete(from), to.destroy()));
    if (this.#isCut) from.pause();
  }
}

const { seed, index, locks, ...initial } = workerData as HolderOptions;
let { ports } = initial;
const over = new AbortController();
parentPort!.on('message', (message: number[] | null) => (message ? (ports = message) : over.abort()));
await Promise.all(locks.map(compete));
parentPort!.close();

async function compete(lock: string): Promise<void> {
  const random = seededRandom(seed, `holder ${index} of ${lock}`);
  // Each worker begins with another delay, so that a short run has them all.
  let delay = lock === locks[index % locks.length] ? delays[index % delays.length] : undefined;
  while (!over.signal.aborted) {
    const network = new Network();
    const endpoints = await Promise.all(shuffled(random, ports).map((port) => network.relay(port)));
    const kv = await openKv({ endpoints, timeoutMs: 2000, logger: silent });
    try {
      for (let turn = 0; turn < turnsPerClient; turn++) {
        const ttl = drawOne(random, [2, 3]);
        const task = (held: Held) => {
          const ms = delay ? ttl * 1000 + drawFrom(random, [300, 1200]) : drawFrom(random, [0, 30]);
          const plan = { lock, delay, ms, cutAfterMs: ttl * drawFrom(random, [400, 900]) };
          delay = random() < delayShare ? drawOne(random, delays) : undefined;
          return increment(kv, network, held, plan);
        };
        await kv.lock(lock, task, { ttl, timeoutMs: 8000, signal: over.signal });
        await pause(drawFrom(random, [0, 100]), over.signal);
      }
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      await pause(50, over.signal);
    } finally {
      await kv.close();
      network.close();
    }
  }
}

/** Reads the counter, waits, and writes it. It writes even if the signal has fired, so that only the guard can stop it. */
async function increment(
  kv: Kv,
  network: Network,
  { signal, token, guard }: Held,
  { lock, delay, ms, cutAfterMs }: Plan,
): Promise<void> {
  const hold: Hold = { lock, key: String(guard.key), token, start: monotonicTime() };
  const look = () => {
    // The clock comes first, because the thread may be descheduled between the two.
    const now = monotonicTime();
    if (signal.aborted) hold.isLost = true;
    else hold.end = now;
  };
  look();
  const timer = setInterval(look, 5);
  try {
    const key = `counter/${lock}`;
    const count = Number((await kv.get(key))?.value ?? 0) + 1;
    if (delay === 'cut off') await sleep(cutAfterMs).then(() => network.setCut(true));
    if (delay === 'stall') Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
    else await sleep(ms);
    look();
    network.setCut(false);
    hold.write = 'unknown';
    const { succeeded, revision } = await kv.transaction({ if: [guard], then: [{ put: key, value: count }] });
    hold.write = succeeded ? { count, revision } : 'fenced';
  } catch (error) {
    if (error instanceof SynodError && error.definite) delete hold.write;
    throw error;
  } finally {
    clearInterval(timer);
    look();
    parentPort!.postMessage(hold);
  }
}
