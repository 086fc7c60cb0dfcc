// Copies a store into an empty one, for `synod kv import`. A Synod target has a call for imports, which
// store/import-steps.ts implements. A target without that call, such as etcd, gets ordinary writes
// (import-into-etcd.ts).
import { SynodError } from '@synod/kernel';
import { restate } from '@synod/kernel/internal/error-fields';
import { connectionErrors } from '@synod/rpc/internal/error-fields';
import { PortBackend } from '../client/remote/port-backend.js';
import { rangeOf } from '../protocol/requests.js';
import { realClock, sleep } from '../common/clock.js';
import { EtcdError, hasCode, ignoring } from '../protocol/errors.js';
import { ImportIntoEtcd } from './import-into-etcd.js';
import { bytesOf, expiriesSince, nameOf, reasonOf, stepBytes } from './import-parts.js';
import type { Expiries, Imported, ImportListener, OnProgress, Store } from './import-parts.js';
import type { RemoteOptions } from '../protocol/options.js';
import { newLeaseId, pb, type Backend, type Method, type Request, type Response } from '../protocol/protocol.js';
import type { AttachOptions } from '../shared/attach.js';
import { checksumOf, toChange } from '../store/import-steps.js';

/**
 * The size of the pages in which the source is read. etcd limits a page by its number of keys and not by bytes, so the
 * limit for each page is estimated from the size of the previous one.
 */
const page = { firstKeys: 16, mostKeys: 8_192, bytes: 8 << 20, leases: 128 };
/** A cluster that has just started takes some seconds to learn that all its members support imports. */
const levelWait = { attempts: 32, pauseMs: 250 };
const restartsAfterCompaction = 4;
const allKeys = { key: Buffer.of(0), rangeEnd: Buffer.of(0) };

export type { Imported, OnProgress };
export { unfinishedKey } from './import-into-etcd.js';

/** A source that the caller has opened. The import closes it. */
export type OpenSource = Pick<Backend, 'call' | 'close'>;

/**
 * The target lacks Synod's call for imports, and nothing was written. Unless the error is definite, that is only likely:
 * a proxy's 404 may also hide a server that has begun the import.
 */
class TakesNoImports extends SynodError {}

/**
 * Copies all keys and leases of `from` into the empty store `to`, and closes both. Rejects with `SynodError`, whose
 * `definite` is false if it is unknown whether the target serves requests afterwards.
 */
export async function importStore(
  from: RemoteOptions | OpenSource,
  to: RemoteOptions | AttachOptions,
  progress: OnProgress,
  advice: ImportListener['advice'] = () => {},
): Promise<Imported> {
  const source = 'endpoints' in from ? new PortBackend(from) : from;
  let target: Backend | undefined;
  try {
    target = await backendOf(to);
    return await importInto(target, source, { progress, advice }, to.timeoutMs);
  } finally {
    await Promise.all([source.close(), target?.close()]);
  }
}

/**
 * Runs the import. Starts it again, a limited number of times, if the target's feature level does not allow imports
 * yet, or if the source has compacted the revision that was being read.
 */
export async function importInto(
  target: Store,
  source: Store,
  listener: ImportListener,
  timeoutMs?: number,
): Promise<Imported> {
  let waitsLeft = levelWait.attempts;
  let restartsLeft = restartsAfterCompaction;
  for (;;) {
    try {
      return await new Importer(source, target, listener.progress, timeoutMs).run();
    } catch (error) {
      if (error instanceof TakesNoImports) {
        const byWrites = new ImportIntoEtcd(source, target, listener, timeoutMs).run();
        return error.definite ? byWrites : byWrites.catch(withUnknownOutcome);
      }
      const hasOldMember = error instanceof EtcdError && error.refusal === 'oldMember';
      if (hasOldMember && waitsLeft > 0) {
        waitsLeft--;
        await sleep(realClock, levelWait.pauseMs);
      } else if (hasCode(error, 'compacted') && restartsLeft > 0) {
        restartsLeft--;
        listener.advice('the source has compacted the revision that was being read, so the import starts over');
      } else {
        throw error;
      }
    }
  }
}

function withUnknownOutcome(error: unknown): never {
  throw error instanceof SynodError ? restate(error, error.code, { definite: false, cause: error }) : error;
}

async function backendOf(store: RemoteOptions | AttachOptions): Promise<Backend> {
  if ('endpoints' in store) return new PortBackend(store);
  const { attachShared } = await import('../shared/attach.js'); // a remote client does not load the server's modules
  return (await attachShared(store)).backend;
}

/** One attempt of an import into Synod. The attempt never writes to the source. */
export class Importer {
  readonly #source: Store;
  readonly #target: Store;
  readonly #onProgress: OnProgress;
  readonly #timeoutMs: number | undefined;
  readonly #id = newLeaseId();
  readonly #copiedLeases = new Set<bigint>();
  readonly #leasesByKey = new Map<string, bigint>();
  #step = 0;
  /** The header of the first read, at whose revision all keys are read. */
  #first: pb.ResponseHeader | undefined;

  constructor(source: Store, target: Store, onProgress: OnProgress, timeoutMs?: number) {
    this.#source = source;
    this.#target = target;
    this.#onProgress = onProgress;
    this.#timeoutMs = timeoutMs;
  }

  async run(): Promise<Imported> {
    const total = Number((await this.#range({ countOnly: true })).count);
    const readAt = Number(this.#first!.revision);
    // A store at revision 1 has never held a key. The target must be such a store, so this check also keeps a store
    // from being imported into itself.
    if (readAt <= 1) throw new SynodError('refused', 'the source has never held a key: there is nothing to import');
    await this.#send({});
    await this.#copyLeases();
    const checks = await this.#copyKeys(total);
    const keys = checks.at(-1)?.done ?? 0;
    for (const { done, ...check } of checks) {
      await this.#send({ check });
      this.#onProgress('keys verified', done, keys);
    }
    const { revision, leases: ended } = await this.#requireOnlyExpiries(readAt);
    const leases = this.#copiedLeases.size;
    await this.#send({ totals: { revision: BigInt(revision), keys, leases } });
    return this.#revokeCopiesOf(ended, { keys, leases, sourceRevision: revision, revision: revision + 1 });
  }

  async #copyLeases(): Promise<void> {
    const { leases: listed } = await this.#read('leaseLeases', {});
    for (let at = 0; at < listed.length; at += page.leases) {
      const ids = listed.slice(at, at + page.leases);
      const found = await Promise.all(ids.map(({ ID }) => this.#read('leaseTimeToLive', { ID, keys: false })));
      // A lease that has ended meanwhile has no TTL.
      const leases = found.map(({ ID, grantedTTL: TTL }) => ({ ID, TTL })).filter(({ TTL }) => TTL > 0);
      await this.#send({ leases });
      for (const { ID } of leases) this.#copiedLeases.add(ID);
      this.#onProgress('leases copied', at + ids.length, listed.length);
    }
  }

  async #copyKeys(keysInSource: number): Promise<(pb.ImportCheck & { done: number })[]> {
    const checks = [];
    let total = keysInSource;
    for (let key = allKeys.key, limit = page.firstKeys, done = 0; ;) {
      const { kvs: found, more } = await this.#range({ key, limit: BigInt(limit), revision: this.#first!.revision });
      for (const kv of found) {
        if (kv.lease !== 0n) this.#leasesByKey.set(nameOf(kv), kv.lease);
      }
      const unexpired = found.filter(({ lease }) => lease === 0n || this.#copiedLeases.has(lease));
      total -= found.length - unexpired.length;
      for (const kvs of inSteps(unexpired)) {
        await this.#send({ kvs });
        this.#onProgress('keys copied', (done += kvs.length), total);
        checks.push({ done, lastKey: Buffer.from(kvs.at(-1)!.key), checksum: checksumOf(kvs.map(toChange)) });
      }
      if (!more) return checks;
      key = Buffer.concat([found.at(-1)!.key, Buffer.of(0)]);
      const bytes = found.reduce((sum, kv) => sum + bytesOf(kv), 0);
      limit = Math.min(2 * limit, page.mostKeys, Math.ceil((limit * page.bytes) / bytes));
    }
  }

  async #requireOnlyExpiries(readAt: number): Promise<Expiries> {
    const source: Store = { call: (method, request) => this.#read(method, request) };
    const expiries = await expiriesSince(source, readAt, this.#leasesByKey);
    if (expiries.refusal) throw this.#failure(expiries.refusal.message);
    // A lagging member of etcd may omit leases from its list. The keys of those leases were skipped although they have
    // not expired, so the import must fail.
    for (const lease of this.#leasesByKey.values()) {
      const isAccountedFor = this.#copiedLeases.has(lease) || expiries.leases.has(lease);
      if (!isAccountedFor) throw this.#failure(`the source has not listed its lease ${lease}`);
    }
    return expiries;
  }

  /** Removes the leases that have ended in the source after they were copied. Otherwise their whole TTL would start again. */
  async #revokeCopiesOf(ended: ReadonlySet<bigint>, imported: Imported): Promise<Imported> {
    const revoked = new Set<bigint>();
    try {
      for (const ID of [...ended].filter((id) => this.#copiedLeases.has(id))) {
        const options = { timeoutMs: this.#timeoutMs, isIdempotent: true };
        await this.#target.call('leaseRevoke', { ID }, options).catch(ignoring('unknown_lease'));
        revoked.add(ID);
      }
    } catch (error) {
      // The import is complete, and cannot be run again. The remaining leases expire like all other copied ones.
      if (!(error instanceof SynodError)) throw error;
    }
    const removedKeys = [...this.#leasesByKey.values()].filter((lease) => revoked.has(lease)).length;
    const { keys, leases, revision } = imported;
    return { ...imported, keys: keys - removedKeys, leases: leases - revoked.size, revision: revision + revoked.size };
  }

  async #range(fields: Partial<pb.RangeRequest>): Promise<pb.RangeResponse> {
    const response = await this.#read('range', rangeOf(allKeys, fields));
    this.#first ??= response.header!;
    if (response.header!.clusterId === this.#first.clusterId) return response;
    throw this.#failure("the source's endpoints belong to different clusters");
  }

  #read<M extends Method>(method: M, request: Request<M>): Promise<Response<M>> {
    return this.#source.call(method, request, { timeoutMs: this.#timeoutMs }).catch((cause: SynodError) => {
      if (cause instanceof EtcdError && cause.refusal === 'noUser') {
        const advice = 'give --from-user, and put its password in SYNOD_FROM_PASSWORD';
        throw this.#failure(`the source requires a user: ${advice}`, cause);
      }
      throw this.#failure(`cannot read the source: ${reasonOf(cause)}`, cause);
    });
  }

  async #send(fields: Partial<pb.ImportRequest>): Promise<void> {
    const request = { ...pb.ImportRequest.create(), ...fields, id: this.#id, step: this.#step };
    const options = { timeoutMs: this.#timeoutMs, isIdempotent: true };
    await this.#target.call('import', request, options).catch((cause: SynodError) => {
      const refusal = cause instanceof EtcdError ? cause.refusal : undefined;
      if (refusal === 'importReplaced' || refusal === 'oldMember') throw cause;
      if (refusal === 'noSpace')
        throw this.#failure("the copy exceeds the store's quota: raise it on all servers", cause);
      if (refusal === 'tooLarge') {
        throw this.#failure(`the value of ${JSON.stringify(request.kvs[0]?.key.toString())} is too large`, cause);
      }
      if (connectionErrors.of(cause).unservedService === 'kv') {
        const reason = 'the target takes no imports: name client ports of Synod, and upgrade all servers';
        if (request.step > 0) throw this.#failure(reason, cause);
        throw new TakesNoImports(cause.code, reason, { definite: cause.definite, cause });
      }
      const reason = `cannot write to the store: ${reasonOf(cause)}`;
      // Decide whether the target's state is unknown. The last step, which has `totals`, may have completed the import
      // even though a retry of it was refused. The first step may have started the import if its error is not definite.
      const isUnknown = request.totals ? refusal !== 'badCopy' : request.step === 0 && !cause.definite;
      if (!isUnknown) throw this.#failure(reason, cause);
      const advice = request.totals ? 'If the store serves, the import is complete' : 'Run the import again';
      throw new SynodError(cause.code, `${reason}. ${advice}`, { definite: false, cause });
    });
    this.#step++;
  }

  #failure(reason: string, cause?: SynodError): SynodError {
    const message = this.#step === 0 ? reason : `${reason}. The store serves nothing until you run the import again`;
    return new SynodError(cause?.code ?? 'refused', message, { definite: true, cause });
  }
}

/** Splits keys into groups of at most `stepBytes`, one for each request. A larger key gets a group of its own. */
function inSteps(kvs: readonly pb.KeyValue[]): pb.KeyValue[][] {
  const steps: pb.KeyValue[][] = [];
  let room = 0;
  for (const kv of kvs) {
    if (bytesOf(kv) > room) {
      steps.push([]);
      room = stepBytes;
    }
    steps.at(-1)!.push(kv);
    room -= bytesOf(kv);
  }
  return steps;
}
