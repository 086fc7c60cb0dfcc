import { invariant, InvariantError, SynodError } from '@synod/kernel';
import { checkHistory, type Operation } from '@synod/linearizability';
import type { SimulationControls } from '@synod/simulator';
import { countExcuse } from '@synod/simulator/internal/excuses';
import type { Holding, FullKv } from '../protocol/api.js';
import { partsOf } from '../client/kv-client.js';
import { sleep } from '../common/clock.js';
import { hasCode, isTransient } from '../protocol/errors.js';
import { ClientJobs } from '../jobs/client-jobs.js';
import { oncePrefixes } from '../protocol/job-keys.js';
import { emptiedLevel } from '../store/commands.js';
import { emptiedLimits } from '../store/emptied-leases.js';
import type { Change } from '../store/revisions.js';
import type { ClientProcess } from '../testing/client-process.js';
import { HolderCopy, KeysCopy } from './copies.js';
import { Counters } from './counters.js';
import { Disturbances } from './disturbances.js';
import { excuseFor, type Excuse } from './failures.js';
import { OnceJobs } from './once-jobs.js';
import { noLimit, type KvOperation } from './operations.js';
import { makeOtherCalls } from './other-calls.js';
import { QueueChecks } from './queue-checks.js';
import { Truth } from './truth.js';

export interface Client {
  readonly kv: FullKv;
  readonly process: ClientProcess;
  /**
   * Set only for an embedded client. Returns whether its server is a member that runs on its own, intact disk. Also
   * returns false while any intact member is still waiting to become a voter.
   */
  readonly isOnMember?: () => boolean;
}

/**
 * The share of a TTL by which the servers' clocks may be wrong without harm. A holder stops trusting its lease 10% of
 * the TTL before it expires. A remote client's slow clock may use up about 4% of the TTL, which leaves at least 5%.
 */
const spareShareOfTtl = 0.05;
/** The error of a job's task that is planned to fail. */
const plannedFailure = new SynodError('cancelled', 'the task has failed');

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

/** One or several consecutive calls of a client, with the state at their start, by which a failure is judged. */
interface Attempt {
  readonly client: Client;
  readonly operation: KvOperation;
  readonly startedAt: number;
  readonly revision: number;
  readonly wasOnMember: boolean;
}

interface Hold extends Owner {
  readonly name: string;
  readonly permits: number;
  readonly held: Holding;
}

/** Runs the clients' operations, and checks each against what has been committed. */
export class Workload {
  readonly answers: Record<string, number> = {};
  readonly truth = new Truth((previous) => queueMicrotask(() => this.check(() => this.#deleted(previous))));
  readonly jobs = new OnceJobs(this.truth);
  readonly counters = new Counters(this.truth, (answer) => this.count(answer));
  /** The calls that have not ended, and for each watch and registration whether it is up to date. */
  readonly open = new Set<OpenCall>();
  readonly disturbances: Disturbances;
  /** The clients that are closed at the end of the run. Each is added just before its `close` is called. */
  readonly closed = new Set<Client>();
  /** Set once all faults are over. After that, an outage does not excuse a failed call. */
  isHealed = false;
  readonly #simulation: SimulationControls;
  readonly #queues = new QueueChecks(this.truth);
  readonly #history: Operation[] = [];
  readonly #lastRead = new Map<string, string | null>();
  readonly #owners = new Map<string, Owner>();
  readonly #holds = new Set<Hold>();
  /** The keys that may end early without a violation: by a deliberate delete or revocation, or by a wrong clock. */
  readonly #broken = new Set<string>();
  /** The lock keys that an operation `rewrite`, `delete` or `revoke` has picked as its target. */
  readonly #intruded = new Set<string>();
  readonly #lastToken = new Map<string, number>();

  constructor(simulation: SimulationControls) {
    this.#simulation = simulation;
    this.disturbances = new Disturbances(simulation);
  }

  count(answer: string): void {
    this.answers[answer] = (this.answers[answer] ?? 0) + 1;
  }

  excuse(excuse: Excuse): void {
    countExcuse(this.answers, excuse);
  }

  start(client: Client, operation: KvOperation): void {
    const call: OpenCall = { client, operation };
    const run = async (): Promise<void> => {
      const { type } = operation;
      if ('ttl' in operation && 'id' in operation)
        this.#owners.set(operation.id, { client, ttl: operation.ttl, askedAt: this.#simulation.now });
      if (type === 'get' || type === 'put' || type === 'swap') await this.#access(client, operation);
      else if (type === 'count') await this.#raiseCounter(client, operation);
      else if (type === 'put-ttl') await this.#putWithTtl(client, operation);
      else if (type === 'put-large') await this.#putLarge(client, operation);
      else if (type === 'move-ttl') await this.#move(client, operation);
      else if (type === 'lock' || type === 'elect') await this.#lock(client, operation);
      else if (type === 'lock-often') await this.#lockOften(client, operation);
      else if (type === 'run-once') await this.#runOnce(client, operation);
      else if (type === 'watch') await this.#watch(call);
      else if (type === 'mirror') await this.#mirror(call);
      else if (type === 'observe') await this.#observe(call, operation.name);
      else if (type === 'other-calls') await makeOtherCalls(client.kv, operation.name, this.truth);
      else if (type === 'register' || type === 'register-update') {
        await client.kv.register(operation.key, operation.id, { ttl: operation.ttl });
        this.open.add({ ...call, isDone: () => Boolean(this.truth.keys.get(operation.key)?.lease) });
        if (type === 'register-update') await client.kv.put(operation.key, `${operation.id} updated`);
      } else if ('which' in operation) await this.#intrude(client, operation);
    };
    this.open.add(call);
    client.process.run(() => {
      void this.#judged(this.#attemptOf(client, operation), run).finally(() => this.open.delete(call));
    });
  }

  /** Finds the call that has put a key, by the id in the key's value. */
  ownerOf({ key, value }: Change): Owner | undefined {
    // A record of attempts also contains the ids of calls, but outlives them, so it has no owner.
    if (key.startsWith(oncePrefixes.attempts)) return undefined;
    return this.#owners.get(/v\d+/.exec(value)?.[0] ?? '');
  }

  /** Exempts a key from the checks that it is not deleted early. */
  giveUp(key: string): void {
    this.#broken.add(key);
  }

  /** Runs the work of a task under an exclusive lock, and checks that it is alone. */
  async hold(client: Client, name: string, ttl: number, held: Holding, work: () => Promise<unknown>): Promise<void> {
    const hold = { client, ttl, askedAt: this.#simulation.now, name, permits: 1, held };
    this.check(() => this.#begin(hold));
    try {
      await work();
    } finally {
      this.#holds.delete(hold);
    }
  }

  /**
   * Runs a check, and reports a throw as a violation. Inside a task, the throw would otherwise be taken for the task's
   * own error.
   */
  check<T>(check: () => T): T | undefined {
    try {
      return check();
    } catch (error) {
      this.#simulation.violation((error as Error).message, error);
      return undefined;
    }
  }

  checkLinearizable(): void {
    const failed = checkHistory(this.#history).keys.find(({ verdict }) => verdict !== 'linearizable');
    invariant(!failed, () => `reads and writes are linearizable, not ${failed!.verdict}\n${failed!.explanation}`);
  }

  /** Resolves to whether the calls have succeeded. An unplanned failure without an excuse is a violation. */
  async #judged(attempt: Attempt, calls: () => Promise<unknown>): Promise<boolean> {
    try {
      await calls();
      return true;
    } catch (error) {
      this.check(() => this.#failed(attempt, error as Error));
      return false;
    }
  }

  #attemptOf(client: Client, operation: KvOperation): Attempt {
    const wasOnMember = client.isOnMember?.() ?? true;
    return { client, operation, startedAt: this.#simulation.now, revision: this.truth.revision, wasOnMember };
  }

  #failed(attempt: Attempt, error: Error): void {
    if (error instanceof InvariantError) throw error;
    if ('busy' in error) this.count('busy');
    else this.count(hasCode(error, 'lock_lost') ? 'lost' : 'failed');
    if (error === plannedFailure) return;
    const { client, operation } = attempt;
    if (operation.type === 'run-once' && hasCode(error, 'refused'))
      return this.jobs.exhausted(operation.name, operation.attempts);
    const keys = this.#queueDuring(attempt);
    const owner = 'id' in operation ? this.#owners.get(operation.id) : undefined;
    const excuse = excuseFor(operation, error, {
      isEmbedded: client.isOnMember !== undefined,
      isAlive: client.process.isAlive,
      outage: this.#outageDuring(attempt),
      wasContended: new Set(keys.map(({ key }) => key)).size > 1,
      wasIntruded: keys.some((change) => this.#intruded.has(change.key) && this.ownerOf(change) === owner),
    });
    invariant(excuse, () => `${operation.type} fails only for an injected fault, not with: ${error.message}`);
    this.excuse(excuse);
  }

  #outageDuring({ client, startedAt, wasOnMember }: Attempt): Excuse | undefined {
    if (this.isHealed) return undefined;
    const isOnMember = client.isOnMember?.() ?? true;
    if (!wasOnMember || !isOnMember) return 'a server that is no member';
    return this.disturbances.causeSince(startedAt, client.process);
  }

  /** Returns all versions of the keys that have been in the queue of the call's lock since the call began. */
  #queueDuring({ operation, revision }: Attempt): Change[] {
    if (!('name' in operation)) return [];
    const name = operation.type === 'run-once' ? oncePrefixes.lock + operation.name : operation.name;
    const later = this.truth.changes.filter(({ key, mod }) => mod > revision && key.startsWith(`${name}/`));
    return [...this.truth.keysAt(`${name}/`, revision), ...later];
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

  async #raiseCounter(client: Client, operation: Of<'count'>): Promise<void> {
    const calls = await Promise.allSettled(this.counters.raise(client.kv, operation.key, operation.calls));
    const errors = calls.flatMap((call) => (call.status === 'rejected' ? [call.reason as Error] : []));
    // One outage fails several calls, so throw only one error. Pick the most serious, so that the outage hides no other
    // kind.
    const broken = errors.find((error) => error instanceof InvariantError);
    const worst = broken ?? errors.find((error) => !isTransient(error)) ?? errors[0];
    if (worst) throw worst;
  }

  async #putWithTtl({ kv }: Client, { key, id, ttl }: Of<'put-ttl'>): Promise<void> {
    const revision = await kv.put(key, id, { ttl });
    const written = this.truth.changes.findLast((change) => change.key === key && change.mod === revision);
    invariant(written?.value === id && written.lease !== 0n, 'a write with a TTL puts its key under a lease');
  }

  async #putLarge({ kv }: Client, { key, id, bytes }: Of<'put-large'>): Promise<void> {
    const value = id.padEnd(bytes);
    await kv.put(key, value);
    const copies = this.truth.changes.filter((change) => change.key === key && change.value === value);
    invariant(copies.length === 1, `a large write is applied once, not ${copies.length} times`);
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
      if (!hasCode(error, 'unknown_lease')) throw error;
      const leftMs = owner.askedAt + Math.min(ttl * 1000, emptiedLimits.ms) - this.#simulation.now;
      const mayHaveEnded = !staysEmptied || leftMs <= 0;
      invariant(mayHaveEnded || this.#hasClockGained(leftMs, owner), 'an emptied lease stays usable for a while');
      this.excuse(mayHaveEnded ? 'a lease that has run out' : 'a wrong clock');
    }
  }

  async #lock(client: Client, operation: Of<'lock' | 'elect'>): Promise<void> {
    const { type, name, id, ttl, waitMs, holdMs, ...rest } = operation;
    const { kv, process } = client;
    const permits = rest.permits || Infinity;
    const ofTask = { ...operation, type: 'lock', waitMs: noLimit } as const;
    const sinceAsked = this.#attemptOf(client, ofTask);
    // Measure on the client's clock, by which it times its release. In a server's process, that clock may jump or run
    // fast.
    let endedAt = process.now() + Math.max(waitMs, 0);
    let hasRun = false;
    const task = async (held: Holding): Promise<void> => {
      hasRun = true;
      const hold = { ...this.#owners.get(id)!, name, permits, held };
      this.check(() => this.#begin(hold));
      try {
        await sleep(process, holdMs);
        // Judge the task's calls separately from the lock. `setValue` fails after any earlier loss of the lock, so
        // every fault since the lock was requested can excuse it.
        if (holdMs > 200) await this.#judged(sinceAsked, () => held.setValue(`${id} again`));
        await this.#judged(this.#attemptOf(client, ofTask), () => this.#fence(kv, name, held));
      } finally {
        this.#holds.delete(hold);
        endedAt = process.now();
      }
    };
    const sharing = rest.permits === 0 ? ({ mode: 'shared' } as const) : { permits };
    const options = {
      ttl,
      value: id,
      ...(type === 'lock' && { ...sharing, timeoutMs: waitMs < 0 ? undefined : waitMs }),
    };
    await kv[type](name, task, options).then(
      () => {
        invariant(hasRun, () => `${type} resolves only after its task has run`);
        this.count('released');
      },
      (error: Error) => {
        const isLeft = [...this.truth.keys.values()].some((change) => this.ownerOf(change) === this.#owners.get(id));
        const isEarly = 'busy' in error && process.now() - endedAt < 900;
        invariant(!(isLeft && isEarly && waitMs === 0), 'a refused lock has left its queue, or has tried for a second');
        throw error;
      },
    );
  }

  async #fence(kv: FullKv, name: string, held: Holding): Promise<void> {
    const fenced = await kv.transaction({ if: [held.guard], then: [{ put: `fence/${name}`, value: '' }] });
    this.count(fenced.succeeded ? 'guarded' : 'fenced');
    if (fenced.succeeded) this.#queues.guarded(name, held, fenced.revision);
    else invariant(!this.#queues.isIntact(held, fenced.revision), () => `the guard of ${name} holds for its holder`);
  }

  async #lockOften(client: Client, operation: Of<'lock-often'>): Promise<void> {
    for (const id of operation.ids) {
      this.#owners.set(id, { client, ttl: operation.ttl, askedAt: this.#simulation.now });
      const once = { ...operation, type: 'lock', id } as const;
      const hasSucceeded = await this.#judged(this.#attemptOf(client, once), () => this.#lock(client, once));
      if (!hasSucceeded) return;
      if (operation.pauseMs > 0) await sleep(client.process, operation.pauseMs);
    }
  }

  async #runOnce({ kv, process }: Client, operation: Of<'run-once'>): Promise<void> {
    const { name, id, ttl, keep, waitMs, attempts } = operation;
    const task = async (held: Holding): Promise<number> => {
      const hold = { ...this.#owners.get(id)!, name: oncePrefixes.lock + name, permits: 1, held };
      this.check(() => this.#begin(hold));
      this.check(() => this.jobs.started(name, held, this.#isSafe(hold), attempts));
      await sleep(process, operation.holdMs);
      this.#holds.delete(hold);
      if (operation.throws) throw plannedFailure;
      this.jobs.returned(id, held);
      return held.token;
    };
    const blindTask = async (): Promise<number> => {
      await sleep(process, operation.holdMs);
      if (operation.throws) throw plannedFailure;
      return this.check(() => this.jobs.returnedBlindly(name, id)) ?? 0;
    };
    const options = { ttl, attempts, keep: keep || Infinity, timeoutMs: waitMs < 0 ? undefined : waitMs };
    const result = await new ClientJobs(kv, partsOf(kv), id)
      .runOnce(name, operation.isBlind ? blindTask : task, options)
      .catch((error: unknown) => {
        invariant(waitMs >= 0 || !isTransient(error), 'a job without a time limit outlasts every outage');
        throw error;
      });
    this.jobs.resolved(name, id, result);
    this.count(result.ran ? 'ran' : 'skipped');
  }

  /**
   * Checks mutual exclusion as a task starts: the holders that can still rely on their lock (`#isSafe`) must not
   * outnumber the permits of any of them. Also checks that tokens rise.
   */
  #begin(hold: Hold): void {
    this.#queues.began(hold.name, hold.held);
    for (const each of [hold, ...this.#holds]) this.#excuseEarlyExpiry(each);
    const together = [hold, ...this.#holds].filter((each) => each.name === hold.name && this.#isSafe(each));
    this.#holds.add(hold);
    if (!together.includes(hold)) return this.excuse('a lock that is lost before its task begins');
    const permits = Math.min(...together.map((each) => each.permits));
    invariant(together.length <= permits, () => `${hold.name} has at most ${permits} holders, not ${together.length}`);
    invariant(hold.held.token > (this.#lastToken.get(hold.name) ?? 0), () => `the tokens of ${hold.name} rise`);
    if (hold.permits === 1) this.#lastToken.set(hold.name, hold.held.token);
    this.count(together.length > 1 ? 'shared' : 'held');
  }

  #deleted(previous: Change): void {
    const { key } = previous;
    const hold = [...this.#holds].find(({ held }) => held.guard.key === key);
    if (hold) this.#excuseEarlyExpiry(hold);
    invariant(!hold || !this.#isSafe(hold), () => `the signal of a holder of ${hold!.name} fires before its key ends`);
    const owner = key.startsWith('ttl/') && !this.#broken.has(key) && this.ownerOf(previous);
    if (!owner) return;
    const leftMs = owner.askedAt + owner.ttl * 1000 - this.#simulation.now;
    invariant(leftMs <= 0 || this.#hasClockGained(leftMs, owner), 'a key stays for its whole TTL');
    if (leftMs <= 0) this.count('expired');
    else this.excuse('a wrong clock');
  }

  #isSafe({ client, held }: Hold): boolean {
    return client.process.isAlive && !this.#broken.has(held.guard.key as string) && !held.signal.aborted;
  }

  /**
   * Exempts a holder from the checks if its lease has expired before its signal fired, and the clocks were wrong by
   * enough for that.
   */
  #excuseEarlyExpiry(hold: Hold): void {
    const key = hold.held.guard.key as string;
    const hasExpired = this.truth.expired.has(BigInt(`0x${key.split('/').at(-1)}`));
    if (!hasExpired || !this.#isSafe(hold)) return;
    const ttlMs = hold.ttl * 1000;
    // Only clock errors within the last TTL count, because the holder has renewed in that time. An embedded client uses
    // its server's clock, so a slow clock counts for it too.
    const isEmbedded = hold.client.isOnMember !== undefined;
    const { gainedMs, lostMs } = this.disturbances.clockErrorsSince(this.#simulation.now - ttlMs);
    const errorMs = isEmbedded ? gainedMs + lostMs : gainedMs;
    if (errorMs < ttlMs * spareShareOfTtl) return;
    this.giveUp(key);
    this.excuse('a wrong clock');
  }

  #hasClockGained(ms: number, { askedAt }: Owner): boolean {
    return this.disturbances.clockErrorsSince(askedAt).gainedMs >= ms;
  }

  async #intrude({ kv }: Client, { type, name, which }: Of<'rewrite' | 'delete' | 'revoke'>): Promise<void> {
    const entries = await kv.list(`${name}/`);
    const { key, value, createRevision } = entries[Math.floor(which * entries.length)] ?? {};
    if (key === undefined) return;
    this.#intruded.add(key);
    if (type !== 'rewrite') this.giveUp(key);
    if (type === 'delete') await kv.delete(key);
    else if (type === 'revoke') await kv.revoke(BigInt(`0x${key.split('/').at(-1)}`));
    else await kv.transaction({ if: [{ key, createRevision: createRevision! }], then: [{ put: key, value: value! }] });
  }

  async #watch(call: OpenCall): Promise<void> {
    const { client, operation } = call;
    const { kv } = client;
    const { changes, revision } = this.truth;
    let at = changes.length;
    const next = (): Change | undefined => {
      while (at < changes.length && !changes[at]!.key.startsWith('data/')) at++;
      return changes[at];
    };
    call.isDone = () => next() === undefined;
    // A watch may fall behind a compaction only if there was an outage since its last event.
    let sinceEvent = this.#attemptOf(client, operation);
    let received = revision;
    try {
      for await (const event of kv.watch('data/', { prefix: true, fromRevision: revision + 1 })) {
        const { mod, key, value } = next() ?? {};
        const isNext = event.revision === mod && event.key === key && event.entry?.value === value;
        invariant(isNext, () => `a watch yields revision ${mod} next, not ${event.revision}`);
        at++;
        received = event.revision;
        sinceEvent = this.#attemptOf(client, operation);
        this.count('watched');
      }
      this.#ended(client, 'a watch');
    } catch (error) {
      const isBehind = hasCode(error, 'compacted') && this.truth.compacted > received + 1;
      const hadOutage = this.#outageDuring(sinceEvent) !== undefined;
      if (!isBehind || !hadOutage) throw error;
      this.count('compacted');
      this.excuse('a watch behind a compaction');
    }
  }

  async #mirror(call: OpenCall): Promise<void> {
    const copy = new KeysCopy(this.truth, 'data/');
    call.isDone = () => copy.isCurrent;
    for await (const event of call.client.kv.watch('data/', { prefix: true, initial: true })) {
      copy.take(event);
      this.count('mirrored');
    }
    this.#ended(call.client, 'a copy of keys');
  }

  async #observe(call: OpenCall, name: string): Promise<void> {
    const copy = new HolderCopy(this.truth, name);
    call.isDone = () => copy.isCurrent;
    for await (const holder of call.client.kv.observe(name)) {
      copy.take(holder);
      this.count('observed');
    }
    this.#ended(call.client, 'an observer');
  }

  #ended(client: Client, what: string): void {
    invariant(this.closed.has(client) || !client.process.isAlive, `${what} ends only with its client`);
  }
}
