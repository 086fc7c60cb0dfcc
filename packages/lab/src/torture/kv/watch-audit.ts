import { hash } from 'node:crypto';
import type { NodeId } from '@synod/kernel';
import type { Entry } from '@synod/kv';
import { problemList } from '../report.js';

type Stored = Pick<Entry, 'key' | 'value' | 'version' | 'createRevision' | 'modRevision' | 'lease'>;

/** A watch event. A delete has no entry. */
interface Change {
  readonly key: string;
  readonly entry: Stored | undefined;
}

/** How a write ended: in this revision, in some revision, or certainly without effect. */
type WriteOutcome = number | 'written' | 'refused';

/** An empty store has revision 1. */
const firstRevision = 2;

/** Compares what the watchers of all keys saw with each other, with the outcomes of writes, and with the final state. */
export class WatchAudit {
  readonly #problems = problemList();
  /** By watcher. */
  readonly #next = new Map<number, number>();
  readonly #revisions = new Map<number, readonly Change[]>();
  /** `after`: a revision that had been watched before the write began. */
  readonly #writes: { name: string; after: number; outcome: WriteOutcome }[] = [];
  #latest = firstRevision - 1;

  get watched(): number {
    return this.#revisions.size;
  }

  /** Revisions that all watchers have skipped. */
  get missed(): number {
    return this.#latest - firstRevision + 1 - this.watched;
  }

  /** The revision that a watcher must see next. */
  next(watcher: number): number {
    return this.#next.get(watcher) ?? firstRevision;
  }

  saw(watcher: number, revision: number, events: readonly Change[]): void {
    const { report } = this.#problems;
    const expected = this.next(watcher);
    if (revision !== expected)
      report('watch out of order', `watcher ${watcher} got revision ${revision}, not ${expected}`);
    this.#next.set(watcher, revision + 1);
    this.#latest = Math.max(this.#latest, revision);
    const changes = events.map(({ key, entry }) => ({ key, entry: entry && brief(entry) }));
    const first = this.#revisions.get(revision) ?? changes;
    const [mine, theirs] = [changes, first].map((each) => each.map(show).join(', '));
    if (mine !== theirs) report('watchers disagree', `revision ${revision} is ${mine}, and ${theirs}`);
    this.#revisions.set(revision, first);
  }

  /** A watch failed with `compacted`, and resumes after `current`. The store must keep its last `kept` revisions. */
  skip(watcher: number, current: number, kept: number): void {
    const next = this.next(watcher);
    if (next >= current - kept)
      this.#problems.report('compacted too early', `revision ${next}, at revision ${current}`);
    this.#next.set(watcher, current + 1);
  }

  /** Call it before a write whose value is unique for its key, and its result with the outcome if that is known. */
  writing(key: string, value: string): (outcome: WriteOutcome) => void {
    const after = this.#latest;
    return (outcome) => void this.#writes.push({ name: `${key}=${shorten(value)}`, after, outcome });
  }

  /**
   * Returns the problems.
   *
   * @param final - The keys of each server at a revision after the last write. Undefined if the run did not get there.
   */
  problems(final?: { revision: number; keys: ReadonlyMap<NodeId, readonly Stored[]> }): string[] {
    const { report, list } = this.#problems;
    const last = final?.revision ?? this.#latest;
    const revisionsOf = new Map<string, number[]>();
    // Only what follows the last gap is complete.
    let gap = 0;
    const state = new Map<string, Change>();
    for (let revision = firstRevision; revision <= last; revision++) {
      const changes = this.#revisions.get(revision);
      if (!changes) gap = revision;
      for (const change of changes ?? []) {
        state.set(change.key, change);
        if (!change.entry) continue;
        const name = `${change.key}=${change.entry.value}`;
        revisionsOf.set(name, [...(revisionsOf.get(name)?.slice(0, 1) ?? []), revision]);
      }
    }

    for (const { name, after, outcome } of this.#writes) {
      const seen = revisionsOf.get(name) ?? [];
      const where = `${name} was watched in ${seen.length > 0 ? `revision ${seen.join(' and ')}` : 'no revision'}`;
      if (seen.length > 1) report('written twice', where);
      else if (outcome === 'refused' && seen.length > 0) report('written although refused', where);
      else if (outcome === 'written' && seen.length === 0 && final && after >= gap) report('write not watched', where);
      else if (
        typeof outcome === 'number' &&
        seen[0] !== outcome &&
        (seen.length > 0 || this.#revisions.has(outcome))
      ) {
        report('write not watched', `${where}, but acknowledged with ${outcome}`);
      }
    }

    const compare = (
      kind: string,
      server: NodeId,
      held: readonly Stored[],
      other: string,
      expected: readonly Stored[],
    ) => {
      const [mine, theirs] = [held, expected].map(
        (each) => new Set(each.map((entry) => show({ key: entry.key, entry }))),
      );
      for (const line of mine!) if (!theirs!.has(line)) report(kind, `${server} has ${line}, unlike ${other}`);
      for (const line of theirs!) if (!mine!.has(line)) report(kind, `${server} lacks ${line}, unlike ${other}`);
    };
    const [first, ...others] = [...(final?.keys ?? [])].map(([server, keys]) => ({ server, keys: keys.map(brief) }));
    if (!first) return list();
    for (const { server, keys } of others) compare('servers differ', server, keys, first.server, first.keys);
    const isAfterGap = ({ modRevision }: Stored) => modRevision > gap;
    const replayed = [...state.values()].flatMap(({ entry }) => entry ?? []).filter(isAfterGap);
    compare('wrong final state', first.server, first.keys.filter(isAfterGap), 'the watchers', replayed);
    return list();
  }
}

/** A copy that holds neither a large value nor the response that it came in. */
function brief({ key, value, version, createRevision, modRevision, lease }: Stored): Stored {
  return { key, value: shorten(value), version, createRevision, modRevision, lease };
}

function shorten(value: string): string {
  return value.length > 64 ? hash('sha1', value) : value;
}

function show({ key, entry }: Change): string {
  if (!entry) return `${key} deleted`;
  const { value, version, createRevision, modRevision, lease = 'none' } = entry;
  return `${key}=${value} (version ${version}, revisions ${createRevision} to ${modRevision}, lease ${lease})`;
}
