// Copies a store into an empty etcd, for `synod kv import`. etcd has no call for that, so this makes ordinary writes.
//
// Keys cannot keep their revisions. But records of jobs hold fencing tokens, and so do the resources that locks guard.
// So etcd's revision is first raised above the source's, and every later token is greater than all earlier ones.
//
// etcd would serve half a copy. A marker key therefore exists from the first write until the copy is verified. It holds
// the id of the run. Each later write of keys depends on that id, so a second run shuts the first one out. Each put of
// keys also writes the marker again, so a key that is newer than the marker is somebody else's, and a second run does
// not delete it.
import { randomUUID } from 'node:crypto';
import { SynodError } from '@synod/kernel';
import type { Operation } from '../protocol/api.js';
import { lockOfKey } from '../client/locks/queue.js';
import { keysOf, rangeOf, revisionOf, txnOf } from '../protocol/requests.js';
import { scan, type Listing } from '../protocol/scans.js';
import { EtcdError, hasCode, ignoring } from '../protocol/errors.js';
import { jobPrefixes } from '../protocol/job-keys.js';
import {
  bytesOf,
  expiriesSince,
  hasLease,
  nameOf,
  reasonOf,
  stepBytes,
  type Imported,
  type ImportListener,
  type Store,
} from './import-parts.js';
import type { KeyValue } from '../protocol/protocol.js';

export const unfinishedKey = 'synod/unfinished-import';
const marker = keysOf(unfinishedKey);
const allKeys = keysOf('', true);
/** The most keys to copy in one transaction. By default, etcd allows 128 operations in a transaction. */
const stepKeys = 100;
const callsAtOnce = 256;
/**
 * How far etcd's revision may be behind the source's. Each missing revision takes a write, and etcd makes a few
 * thousand a second. From `worthAdvice` (minutes) the user is shown a faster way, and above `largest` (about an hour)
 * the import is refused.
 */
const gaps = { worthAdvice: 500_000, largest: 10_000_000 };
/**
 * etcd is compacted after this many of the dummy writes that raise its revision, so that they do not fill its quota.
 */
const compactEvery = 100_000;

/** One run of an import into etcd. The run never writes to the source, and holds all of the source's keys in memory. */
export class ImportIntoEtcd {
  readonly #source: Store;
  readonly #target: Store;
  readonly #listener: ImportListener;
  readonly #id = randomUUID();
  /** The latest revision of the target that this run has seen. */
  #revision = 0;

  constructor(source: Store, target: Store, listener: ImportListener, timeoutMs?: number) {
    this.#source = explaining(source, 'cannot read the source', timeoutMs);
    this.#target = explaining(target, 'cannot write to etcd', timeoutMs);
    this.#listener = listener;
  }

  /**
   * Copies the store. Rejects with `SynodError`, whose `definite` is false if the copy may be complete despite the
   * error.
   */
  async run(): Promise<Imported> {
    const original = await scan(this.#source, rangeOf(allKeys), {});
    refuseUnfitSource(original);
    await this.#claimTarget(original.revision);
    const counts = await this.#copy(original).catch((cause: unknown) => {
      throw withAdvice(cause, 'The copy is unfinished: let no program use etcd, and run the import again', true);
    });
    await this.#removeMarker().catch((cause: unknown) => {
      throw withAdvice(cause, `If etcd still has the key ${unfinishedKey}, run the import again`, false);
    });
    return { ...counts, sourceRevision: original.revision, revision: this.#revision };
  }

  async #copy(original: Listing): Promise<Pick<Imported, 'keys' | 'leases'>> {
    await this.#raiseRevisionAbove(original.revision);
    const leases = await this.#copyLeases();
    await this.#copyKeys(original.kvs);
    const keys = await this.#verify(original.kvs);
    const leased = original.kvs.filter(({ lease }) => lease !== 0n);
    const leasesByKey = new Map(leased.map((kv) => [nameOf(kv), kv.lease]));
    const expiries = await expiriesSince(this.#source, original.revision, leasesByKey);
    if (expiries.refusal) throw expiries.refusal;
    if (expiries.revision > original.revision) await this.#raiseRevisionAbove(expiries.revision);
    return { keys, leases };
  }

  /** Puts the marker, and deletes what an unfinished run has copied, because the source may have changed since then. */
  async #claimTarget(sourceRevision: number): Promise<void> {
    const found = await this.#target.call('range', rangeOf(marker), {});
    this.#adviseOnGap(sourceRevision, revisionOf(found));
    await this.#requireRightToCompact();
    const markedAt = Number(found.kvs[0]?.modRevision ?? 0);
    const request = txnOf({
      if: [
        { key: '', prefix: true, op: '<', modRevision: markedAt + 1 },
        { key: unfinishedKey, modRevision: markedAt },
      ],
      then: [{ put: unfinishedKey, value: this.#id }],
    });
    const before = { key: allKeys.key, rangeEnd: marker.key, prevKv: false };
    const after = { key: Buffer.from(`${unfinishedKey}\0`), rangeEnd: allKeys.rangeEnd, prevKv: false };
    for (const value of [before, after]) request.success.push({ request: { $case: 'requestDeleteRange', value } });
    const response = await this.#target.call('txn', request, {});
    this.#revision = revisionOf(response);
    if (response.succeeded) return;
    if (markedAt === 0)
      throw refusal(
        'etcd is not empty. If its keys are from an earlier import, that has finished; otherwise use an empty etcd',
      );
    throw refusal(
      'etcd holds an unfinished import, and has been written to since: stop its writers, and import into an empty etcd',
    );
  }

  /** Asks for a compaction at a future revision. That changes nothing, but etcd checks the caller's rights first. */
  async #requireRightToCompact(): Promise<void> {
    const request = { revision: BigInt(Number.MAX_SAFE_INTEGER), physical: false };
    try {
      await this.#target.call('compact', request, { isIdempotent: true });
    } catch (cause) {
      if (refusalIn(cause) === 'futureRevision') return;
      if (!hasCode(cause, 'permission_denied')) throw cause;
      const problem = 'the import must compact etcd, which allows that only to the role root';
      throw new SynodError('permission_denied', `${problem}: run it as a user with that role. Nothing was written`, {
        cause,
      });
    }
  }

  #adviseOnGap(sourceRevision: number, targetRevision: number): void {
    const gap = sourceRevision - targetRevision;
    if (gap < gaps.worthAdvice) return;
    const advice =
      `etcd is ${gap} revisions behind the source, and each takes a write. To skip them, save a snapshot of etcd, ` +
      `restore its members with \`etcdutl snapshot restore FILE --bump-revision ${sourceRevision} --mark-compacted\` ` +
      'of etcd 3.5, and run the import again';
    if (gap > gaps.largest) throw refusal(advice);
    this.#listener.advice(advice);
  }

  async #raiseRevisionAbove(sourceRevision: number): Promise<void> {
    const total = sourceRevision + 1 - this.#revision;
    let compactedAt = this.#revision;
    let missing = total;
    while (missing > 0) {
      await Promise.all(Array.from({ length: Math.min(missing, callsAtOnce) }, () => this.#write([])));
      missing = Math.max(0, sourceRevision + 1 - this.#revision);
      this.#listener.progress('revisions raised', total - missing, total);
      if (this.#revision - compactedAt < compactEvery) continue;
      compactedAt = this.#revision;
      await this.#compact();
    }
    // Compact at a revision above the source's. A watch that resumes at a revision of the source then fails, instead of
    // silently missing changes.
    await this.#write([]);
    await this.#compact();
  }

  async #compact(): Promise<void> {
    const request = { revision: BigInt(this.#revision), physical: false };
    await this.#target.call('compact', request, { isIdempotent: true }).catch(ignoring('compacted'));
  }

  async #copyLeases(): Promise<number> {
    const { leases } = await this.#source.call('leaseLeases', {}, {});
    let copied = 0;
    const copy = async ({ ID }: { ID: bigint }): Promise<void> => {
      const { TTL: wholeSeconds, grantedTTL } = await this.#source.call('leaseTimeToLive', { ID, keys: false }, {});
      if (grantedTTL <= 0n) return;
      // The remaining time is rounded up, so that no key ends early.
      const TTL = wholeSeconds < grantedTTL ? wholeSeconds + 1n : grantedTTL;
      // An earlier run of the import may have granted this lease. That copy can stay, because its TTL has been running
      // since then, as the original's has.
      await this.#target.call('leaseGrant', { ID, TTL }, { isIdempotent: true }).catch(ignoring('exists'));
      copied++;
    };
    for (let at = 0; at < leases.length; at += callsAtOnce) {
      const page = leases.slice(at, at + callsAtOnce);
      await Promise.all(page.map(copy));
      this.#listener.progress('leases copied', at + page.length, leases.length);
    }
    return copied;
  }

  async #copyKeys(kvs: readonly KeyValue[]): Promise<void> {
    let done = 0;
    for (const step of inStepsByCreation(kvs)) {
      await this.#putUnexpired(step);
      done += step.length;
      this.#listener.progress('keys copied', done, kvs.length);
    }
  }

  async #putUnexpired(kvs: readonly KeyValue[]): Promise<void> {
    try {
      await this.#write(kvs.map(({ key, value, lease }) => ({ put: key, value, lease })));
    } catch (error) {
      const isTooLarge = refusalIn(error) === 'tooLarge';
      if (!isTooLarge && !hasCode(error, 'unknown_lease')) throw error;
      // etcd does not say which key it has refused, so each is tried alone. A repeat of the whole step could fail again and
      // again, while further leases end.
      if (kvs.length > 1) {
        for (const kv of kvs) await this.#putUnexpired([kv]);
      } else if (isTooLarge) {
        const problem = `the value of ${JSON.stringify(kvs[0]!.key.toString())} is too large`;
        const advice = "shorten it, or raise etcd's --max-request-bytes";
        throw new SynodError('invalid_argument', `${problem}: ${advice}`, { cause: error });
      }
    }
  }

  /** Reads the copy back. Returns the number of its keys. */
  async #verify(originals: readonly KeyValue[]): Promise<number> {
    const unmatched = new Map(originals.map((kv) => [nameOf(kv), kv]));
    const different: KeyValue[] = [];
    await scan(this.#target, rangeOf(allKeys), {}, (copy) => {
      if (nameOf(copy) === unfinishedKey) return;
      const original = unmatched.get(nameOf(copy));
      unmatched.delete(nameOf(copy));
      if (original?.lease !== copy.lease || !original.value.equals(copy.value)) different.push(copy);
    });
    const [wrong] = [...different, ...(await withoutExpired(this.#target, [...unmatched.values()]))];
    if (wrong) throw refusal(`the key ${JSON.stringify(wrong.key.toString())} differs in etcd: stop its writers`);
    this.#listener.progress('keys verified', originals.length, originals.length);
    return originals.length - unmatched.size;
  }

  /**
   * Writes the keys and the marker in one transaction. Retrying is safe, because a duplicate of the request puts the
   * same values, and has no effect once the marker is gone.
   */
  #write(puts: readonly Operation[]): Promise<void> {
    return this.#whileMarked([...puts, { put: unfinishedKey, value: this.#id }], true);
  }

  #removeMarker(): Promise<void> {
    return this.#whileMarked([{ delete: unfinishedKey }], false);
  }

  async #whileMarked(operations: readonly Operation[], isIdempotent: boolean): Promise<void> {
    const request = txnOf({ if: [{ key: unfinishedKey, value: this.#id }], then: operations });
    const response = await this.#target.call('txn', request, { isIdempotent });
    if (!response.succeeded) throw new Replaced();
    this.#revision = Math.max(this.#revision, revisionOf(response));
  }
}

/**
 * Another run of the import has taken over the target. That run may finish the copy, so this error gets no advice to
 * retry.
 */
class Replaced extends SynodError {
  constructor() {
    super('refused', 'another import has replaced this one');
  }
}

function refuseUnfitSource({ kvs }: Listing): void {
  for (const kv of kvs) {
    if (nameOf(kv) === unfinishedKey) throw refusal('the source holds an unfinished import');
    const lock = lockOfKey(kv);
    if (lock === undefined) continue;
    const advice = 'stop the programs that use the source, and let the locks of crashed ones expire';
    throw refusal(`the lock ${JSON.stringify(lock)} is held: ${advice}`);
  }
}

/**
 * Groups keys into transactions ("steps"), oldest key first. All keys of a transaction get the same revision. Queued
 * runs of jobs are ordered by their revisions, so each of them gets a transaction of its own.
 */
function inStepsByCreation(kvs: readonly KeyValue[]): KeyValue[][] {
  const steps: KeyValue[][] = [];
  let roomBytes = 0;
  for (const kv of kvs.toSorted((a, b) => Number(a.createRevision - b.createRevision))) {
    const bytes = nameOf(kv).startsWith(jobPrefixes.open) ? stepBytes : bytesOf(kv);
    if (bytes > roomBytes || steps.at(-1)!.length === stepKeys) {
      steps.push([]);
      roomBytes = stepBytes;
    }
    steps.at(-1)!.push(kv);
    roomBytes -= bytes;
  }
  return steps;
}

/** Leaves out the keys whose lease this store does not have. */
async function withoutExpired(store: Store, kvs: readonly KeyValue[]): Promise<KeyValue[]> {
  const left: KeyValue[] = [];
  for (const kv of kvs) {
    if (kv.lease === 0n || (await hasLease(store, kv.lease))) left.push(kv);
  }
  return left;
}

/** Returns the name of etcd's error, such as `tooLarge`, from an error that `explaining` has wrapped. */
function refusalIn(error: unknown): EtcdError['refusal'] | undefined {
  const { cause } = error as Error;
  return cause instanceof EtcdError ? cause.refusal : undefined;
}

function refusal(message: string): SynodError {
  return new SynodError('refused', message);
}

function withAdvice(cause: unknown, advice: string, definite: boolean): unknown {
  if (!(cause instanceof SynodError) || cause instanceof Replaced) return cause;
  return new SynodError(cause.code, `${cause.message}. ${advice}`, { definite, cause });
}

/** The same store with a time limit, and with errors that say which side has failed. */
function explaining(store: Store, problem: string, timeoutMs: number | undefined): Store {
  return {
    call: (method, request, options) =>
      store.call(method, request, { ...options, timeoutMs }).catch((cause: SynodError) => {
        throw new SynodError(cause.code, `${problem}: ${reasonOf(cause)}`, { definite: cause.definite, cause });
      }),
  };
}
