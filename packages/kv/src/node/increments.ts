// The server's side of `increment`. The server computes the new value from its applied state, without asking the
// leader, and logs an ordinary transaction whose condition fails if that state was outdated. The log thus needs no
// special command, and every release can apply it.
//
// The leader learns of each write first. On a busy key it would win every race, and the clients of the other servers
// would starve. But all servers see each failed condition in the log. So a first attempt waits while its key has recent
// conflicts, and only a server that has just lost a race retries at once.
import type { Random } from '@synod/kernel';
import type { CallOptions } from '@synod/replica';
import { Cleanups } from '../protocol/cleanups.js';
import { TtlLeases } from '../updates/ttl-leases.js';
import { sleep, type KvClock } from '../common/clock.js';
import { EtcdError } from '../protocol/errors.js';
import { embeddedTimeoutMs, type Backend, type KeyValue, type pb } from '../protocol/protocol.js';
import type { KvMachine } from '../store/kv-machine.js';
import { toKeyValue } from '../store/revisions.js';
import { maxWriteBytes, validateKey } from '../store/validate.js';
import { incremented, type IncrementRequest } from '../protocol/increment.js';
import type { WriteResult } from '../updates/key-queue.js';
import { keyOfSharedWrite } from '../updates/shared-write.js';
import { Updates } from '../updates/updates.js';

const conflictBackoff = {
  /**
   * After a conflict on a key, new increments wait for it to be "calm": `calmWrites` times as long as this server's
   * last write of an increment took, but no longer than `maxCalmMs`.
   */
  calmWrites: 2,
  maxCalmMs: 200,
  /**
   * The most times that an increment waits for conflicts to cease. Clients that race with `update` may never stop
   * causing them.
   */
  maxPauses: 4,
};

/**
 * The longest key that can be incremented. The transaction contains the key twice, and must fit into one command of the
 * log.
 */
const maxKeyBytes = maxWriteBytes / 2 - 1_024;

interface Server {
  readonly backend: Backend;
  readonly machine: KvMachine;
  readonly clock: KvClock;
  readonly random: Random | undefined;
  /** Submits a transaction directly to the log, skipping the validation that a client's request goes through. */
  readonly submit: (request: pb.TxnRequest, limits: CallOptions) => Promise<pb.TxnResponse>;
}

export class Increments {
  readonly #submit: Server['submit'];
  readonly #machine: KvMachine;
  readonly #clock: KvClock;
  readonly #cleanups: Cleanups;
  readonly #updates: Updates;
  /** For each key with a recent conflict, the time until which new increments wait. The oldest conflict comes first. */
  readonly #calmAt = new Map<string, number>();
  #lastWriteMs = 0;

  constructor({ backend, machine, clock, random, submit }: Server) {
    const cleanups = new Cleanups(backend, clock);
    this.#submit = submit;
    this.#machine = machine;
    this.#clock = clock;
    this.#cleanups = cleanups;
    this.#updates = new Updates({
      clock,
      ttls: new TtlLeases({ backend, clock, cleanups, closing: cleanups.stopped }, random),
      read: (key) => this.#readWhenCalm(key.toString('latin1')),
      transact: (key, request, limits) => this.#transact(key, request, limits),
    });
  }

  run({ key, by, ttl }: IncrementRequest, { signal, timeoutMs = embeddedTimeoutMs }: CallOptions): Promise<number> {
    validateKey(key);
    if (key.length > maxKeyBytes) throw new EtcdError('tooLarge');
    return this.#updates.run(key, { change: (current) => incremented(current, by), ttl, signal, timeoutMs });
  }

  /**
   * Called for each applied transaction whose condition failed. If it looks like an update, new increments of its key
   * wait briefly.
   */
  noteConflict(request: pb.TxnRequest): void {
    const key = keyOfSharedWrite(request)?.toString('latin1');
    if (key === undefined) return;
    const now = this.#clock.now();
    this.#calmAt.delete(key); // moves it to the end
    this.#calmAt.set(key, now + Math.min(conflictBackoff.calmWrites * this.#lastWriteMs, conflictBackoff.maxCalmMs));
    for (const [oldest, calmAt] of this.#calmAt) {
      if (calmAt > now) break;
      this.#calmAt.delete(oldest);
    }
  }

  /** Stops the background clean-up of leases. Called when the server has ended. */
  stop(): void {
    this.#cleanups.stop();
  }

  async #readWhenCalm(key: string): Promise<KeyValue | undefined> {
    for (let pauses = 0; pauses < conflictBackoff.maxPauses && this.#msUntilCalm(key) > 0; pauses++) {
      await sleep(this.#clock, this.#msUntilCalm(key));
    }
    return this.#applied(key);
  }

  #applied(key: string): KeyValue | undefined {
    const applied = this.#machine.state.store.get(key);
    return applied && toKeyValue(applied);
  }

  #msUntilCalm(key: string): number {
    const calmAt = this.#calmAt.get(key);
    return calmAt === undefined ? 0 : calmAt - this.#clock.now();
  }

  async #transact(key: Buffer, request: pb.TxnRequest, limits: CallOptions): Promise<WriteResult> {
    const sentAt = this.#clock.now();
    const { succeeded } = await this.#submit(request, limits);
    this.#lastWriteMs = this.#clock.now() - sentAt;
    return succeeded ? 'written' : { entry: this.#applied(key.toString('latin1')) };
  }
}
