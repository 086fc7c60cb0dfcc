import { invariant, SynodError } from '@synod/kernel';
import { checkHistory, type Operation } from '@synod/linearizability';
import type { SimulationControls } from '@synod/simulator';
import type { Holding, FullKv } from '../api.js';
import { partsOf } from '../client/kv-client.js';
import { OnceCall, oncePrefixes } from '../client/once-call.js';
import { sleep } from '../clock.js';
import { hasCode, isTransient } from '../errors.js';
import { emptiedLevel } from '../store/commands.js';
import { emptiedLimits } from '../store/emptied-leases.js';
import type { Change } from '../store/revisions.js';
import type { ClientProcess } from '../testing/client-process.js';
import { OnceJobs } from './once-jobs.js';
import type { KvOperation } from './operations.js';
import { QueueChecks } from './queue-checks.js';
import { Truth } from './truth.js';

export interface Client {
  readonly kv: FullKv;
  readonly process: ClientProcess;
}

/** Beside outages. An embedded client also gets the error with which its server ends. */
const expectedCodes = ['cancelled', 'lock_lost', 'unknown_lease', 'removed', 'replaced', 'disk_lost'] as const;

type Of<T extends KvOperation['type']> = KvOperation & { readonly type: T };

/** A call that puts a key under a lease. Its id is in the key's value. */
interface Owner {
  readonly client: Client;
  readonly ttl: number;
  readonly askedAt: number;
}

interface OpenCall {
  readonly client: Client;
  readonly operation: KvOperation;
  isDone?: () => boolean;
}

interface Hold extends Owner {
  readonly name: string;
  readonly permits: number;
  readonly held: Holding;
}

/** Runs the clients' operations, and checks each against what has been committed. */
export class Workload {
  readonly answers: Record<string, number> = {};
  readonly truth = new Truth((previous) => queueMicrotask(() => this.#check(() => this.#deleted(previous))));
  readonly jobs = new OnceJobs(this.truth);
  /** The calls that have not ended, and for each watch and registration whether it is up to date. */
  readonly open = new Set<OpenCall>();
  /** A server's clock was outside the promised 10 % until this time. */
  skewedUntil = -Infinity;
  readonly #simulation: SimulationControls;
  readonly #queues = new QueueChecks(this.truth);
  readonly #history: Operation[] = [];
  readonly #lastRead = new Map<string, string | null>();
  readonly #owners = new Map<string, Owner>();
  readonly #holds = new Set<Hold>();
  /** The keys that somebody else has deleted, or may have. */
  readonly #broken = new Set<string>();
  readonly #lastToken = new Map<string, number>();

  constructor(simulation: SimulationControls) {
    this.#simulation = simulation;
  }

  count(answer: string): void {
    this.answers[answer] = (this.answers[answer] ?? 0) + 1;
  }

  start(client: Client, operation: KvOperation): void {
    const call: OpenCall = { client, operation };
    const run = async (): Promise<void> => {
      const { type } = operation;
      if ('ttl' in operation && 'id' in operation)
        this.#owners.set(operation.id, { client, ttl: operation.ttl, askedAt: this.#simulation.now });
      if (type === 'get' || type === 'put' || type === 'swap') await this.#access(client, operation);
      else if (type === 'put-ttl') await client.kv.put(operation.key, operation.id, { ttl: operation.ttl });
      else if (type === 'move-ttl') await this.#move(client, operation);
      else if (type === 'lock' || type === 'elect') await this.#lock(client, operation);
      else if (type === 'lock-often') await this.#lockOften(client, operation);
      else if (type === 'run-once') await this.#runOnce(client, operation);
      else if (type === 'watch') await this.#watch(client, (isDone) => (call.isDone = isDone));
      else if (type === 'register' || type === 'register-update') {
        await client.kv.register(operation.key, operation.id, { ttl: operation.ttl });
        this.open.add({ ...call, isDone: () => Boolean(this.truth.keys.get(operation.key)?.lease) });
        if (type === 'register-update') await client.kv.put(operation.key, `${operation.id} updated`);
      } else if ('which' in operation) await this.#intrude(client, operation);
    };
    const fail = (error: Error): void => {
      const isExpected = isTransient(error) || expectedCodes.some((code) => hasCode(error, code));
      if (!isExpected) this.#simulation.violation(error.message, error);
      else this.count('busy' in error ? 'busy' : hasCode(error, 'lock_lost') ? 'lost' : 'failed');
    };
    this.open.add(call);
    client.process.run(
      () =>
        void run()
          .catch(fail)
          .finally(() => this.open.delete(call)),
    );
  }

  /** The call that has put a key. */
  ownerOf({ value }: Change): Owner | undefined {
    return this.#owners.get(/v\d+/.exec(value)?.[0] ?? '');
  }

  /** From now on the key may be deleted at any time. */
  giveUp(key: string): void {
    this.#broken.add(key);
  }

  checkLinearizable(): void {
    const violated = checkHistory(this.#history).keys.find(({ verdict }) => verdict === 'violated');
    invariant(!violated, () => `reads and writes are linearizable\n${violated!.explanation}`);
  }

  async #access({ kv }: Client, { type, key, id }: Of<'get' | 'put' | 'swap'>): Promise<void> {
    const expected = type === 'swap' ? (this.#lastRead.get(key) ?? null) : undefined;
    const f = ({ get: 'read', put: 'write', swap: 'cas' } as const)[type];
    const [process, start] = [this.#history.length, this.#simulation.events];
    const call = { process, f, key, value: id, expected, start, end: undefined, outcome: 'info' } as const;
    const end = (result: Partial<Operation>): void =>
      void (this.#history[process] = { ...call, end: this.#simulation.events, ...result });
    this.#history.push(call);
    try {
      if (type === 'get') this.#lastRead.set(key, (await kv.get(key))?.value ?? null);
      const isDone =
        type === 'get' || (await (type === 'put' ? kv.put(key, id) : kv.compareAndSet(key, expected ?? undefined, id)));
      end(
        isDone
          ? { outcome: 'ok', value: type === 'get' ? this.#lastRead.get(key)! : id }
          : { outcome: 'fail', mismatch: true },
      );
      this.count(isDone ? f : 'mismatch');
    } catch (error) {
      if (error instanceof SynodError && error.definite) end({ outcome: 'fail' });
      throw error;
    }
  }

  /** Renames an expiring key, which leaves its lease without a key in between. */
  async #move({ kv }: Client, { key, id, ttl }: Of<'move-ttl'>): Promise<void> {
    const owner = this.#owners.get(id)!;
    const source = `${key}/before`;
    await kv.put(source, id, { ttl });
    const entry = await kv.get(source);
    if (!entry) return;
    const staysEmptied = this.truth.level >= emptiedLevel;
    this.giveUp(source);
    await kv.delete(source);
    try {
      await kv.put(key, id, { lease: entry.lease! });
      this.count('moved');
    } catch (error) {
      const isDue = this.#simulation.now - owner.askedAt >= Math.min(ttl * 1000, emptiedLimits.ms);
      const mayHaveEnded = !staysEmptied || isDue || this.#isSkewed(owner);
      invariant(mayHaveEnded || !hasCode(error, 'unknown_lease'), 'an emptied lease stays usable for a while');
      throw error;
    }
  }

  async #lock(client: Client, { type, name, id, ttl, waitMs, holdMs, ...rest }: Of<'lock' | 'elect'>): Promise<void> {
    const { kv, process } = client;
    const permits = rest.permits || Infinity;
    let endedAt = this.#simulation.now + Math.max(waitMs, 0);
    const task = async (held: Holding): Promise<void> => {
      const hold = { ...this.#owners.get(id)!, name, permits, held };
      this.#check(() => this.#begin(hold));
      try {
        await sleep(process, holdMs);
        if (holdMs > 200) await held.setValue(`${id} again`).catch(() => {});
        const fenced = await kv
          .transaction({ if: [held.guard], then: [{ put: `fence/${name}`, value: '' }] })
          .catch(() => {});
        if (fenced) this.count(fenced.succeeded ? 'guarded' : 'fenced');
        if (fenced && fenced.succeeded) this.#check(() => this.#queues.guarded(name, held, fenced.revision));
      } finally {
        this.#holds.delete(hold);
        endedAt = this.#simulation.now;
      }
    };
    const sharing = rest.permits === 0 ? ({ mode: 'shared' } as const) : { permits };
    const options = {
      ttl,
      value: id,
      ...(type === 'lock' && { ...sharing, timeoutMs: waitMs < 0 ? undefined : waitMs }),
    };
    await kv[type](name, task, options).then(
      () => this.count('released'),
      (error: Error) => {
        const isLeft = [...this.truth.keys.values()].some((change) => this.ownerOf(change) === this.#owners.get(id));
        const isEarly = 'busy' in error && this.#simulation.now - endedAt < 900;
        invariant(!(isLeft && isEarly && waitMs === 0), 'a refused lock has left its queue, or has tried for a second');
        throw error;
      },
    );
  }

  async #lockOften(client: Client, operation: Of<'lock-often'>): Promise<void> {
    for (const id of operation.ids) {
      this.#owners.set(id, { client, ttl: operation.ttl, askedAt: this.#simulation.now });
      await this.#lock(client, { ...operation, type: 'lock', id });
      if (operation.pauseMs > 0) await sleep(client.process, operation.pauseMs);
    }
  }

  async #runOnce({ kv, process }: Client, operation: Of<'run-once'>): Promise<void> {
    const { name, id, ttl, keep, waitMs } = operation;
    const task = async (held: Holding): Promise<number> => {
      const hold = { ...this.#owners.get(id)!, name: oncePrefixes.lock + name, permits: 1, held };
      this.#check(() => this.#begin(hold));
      this.#check(() => this.jobs.started(name, held, this.#isSafe(hold)));
      await sleep(process, operation.holdMs);
      this.#holds.delete(hold);
      if (operation.throws) throw new SynodError('cancelled', 'the task has failed');
      this.jobs.returned(id, held);
      return held.token;
    };
    const options = { ttl, keep: keep || Infinity, timeoutMs: waitMs < 0 ? undefined : waitMs };
    const result = await new OnceCall(partsOf(kv), name, task, options, id).run().catch((error: unknown) => {
      invariant(waitMs >= 0 || !isTransient(error), 'a job without a time limit outlasts every outage');
      throw error;
    });
    this.jobs.resolved(name, id, result);
    this.count(result.ran ? 'ran' : 'skipped');
  }

  /** The holders whose signals have not fired are within the permits of each. */
  #begin(hold: Hold): void {
    this.#queues.began(hold.name, hold.held);
    const together = [hold, ...this.#holds].filter((each) => each.name === hold.name && this.#isSafe(each));
    this.#holds.add(hold);
    if (!together.includes(hold)) return;
    const permits = Math.min(...together.map((each) => each.permits));
    invariant(together.length <= permits, () => `${hold.name} has at most ${permits} holders, not ${together.length}`);
    invariant(hold.held.token > (this.#lastToken.get(hold.name) ?? 0), () => `the tokens of ${hold.name} rise`);
    if (hold.permits === 1) this.#lastToken.set(hold.name, hold.held.token);
    this.count(together.length > 1 ? 'shared' : 'held');
  }

  #deleted(previous: Change): void {
    const { key } = previous;
    const hold = [...this.#holds].find(({ held }) => held.guard.key === key);
    invariant(!hold || !this.#isSafe(hold), () => `the signal of a holder of ${hold!.name} fires before its key ends`);
    const owner = key.startsWith('ttl/') && !this.#broken.has(key) && this.ownerOf(previous);
    if (!owner || this.#isSkewed(owner)) return;
    invariant(this.#simulation.now >= owner.askedAt + owner.ttl * 1000, 'a key stays for its whole TTL');
    this.count('expired');
  }

  #isSafe(hold: Hold): boolean {
    const { client, held } = hold;
    return (
      client.process.isAlive &&
      !this.#broken.has(held.guard.key as string) &&
      !this.#isSkewed(hold) &&
      !held.signal.aborted
    );
  }

  #isSkewed({ ttl }: Owner): boolean {
    return this.#simulation.now - Math.min(ttl, 60) * 1000 <= this.skewedUntil;
  }

  async #intrude({ kv }: Client, { type, name, which }: Of<'rewrite' | 'delete' | 'revoke'>): Promise<void> {
    const entries = await kv.list(`${name}/`);
    const { key, value, createRevision } = entries[Math.floor(which * entries.length)] ?? {};
    if (key === undefined) return;
    if (type !== 'rewrite') this.giveUp(key);
    if (type === 'delete') await kv.delete(key);
    else if (type === 'revoke') await kv.revoke(BigInt(`0x${key.split('/').at(-1)}`));
    else await kv.transaction({ if: [{ key, createRevision: createRevision! }], then: [{ put: key, value: value! }] });
  }

  async #watch({ kv }: Client, tell: (isDone: () => boolean) => void): Promise<void> {
    const { changes, revision } = this.truth;
    let at = changes.length;
    const next = (): Change | undefined => {
      while (at < changes.length && !changes[at]!.key.startsWith('data/')) at++;
      return changes[at];
    };
    tell(() => next() === undefined);
    try {
      for await (const event of kv.watch('data/', { prefix: true, fromRevision: revision + 1 })) {
        const { mod, key, value } = next() ?? {};
        const isNext = event.revision === mod && event.key === key && event.entry?.value === value;
        invariant(isNext, () => `a watch yields revision ${mod} next, not ${event.revision}`);
        at++;
        this.count('watched');
      }
    } catch (error) {
      if (!hasCode(error, 'compacted') || this.truth.compacted <= revision + 1) throw error;
      this.count('compacted');
    }
  }

  /** A throw inside a task would pass for the task's own. */
  #check(check: () => void): void {
    try {
      check();
    } catch (error) {
      this.#simulation.violation((error as Error).message, error);
    }
  }
}
