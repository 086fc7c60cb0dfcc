// A store that finds every answer by brute force, and random requests to compare it with the real one.
import { putOf, rangeOf } from '../src/protocol/requests.js';
import { headerAt, includes, spanOf, type pb } from '../src/protocol/protocol.js';
import type { Command } from '../src/store/commands.js';
import { sizeOf, toKeyValue, type Change } from '../src/store/revisions.js';
import { commands, txn } from './commands.js';

const order = <T>(a: T, b: T) => (a < b ? -1 : a > b ? 1 : 0);

export class NaiveStore {
  changes: Change[] = [];
  revision = 1;

  get bytes() {
    return this.changes.reduce((sum, change) => sum + sizeOf(change), 0);
  }

  at(revision: number) {
    const latest = new Map(this.changes.filter(({ mod }) => mod <= revision).map((change) => [change.key, change]));
    return [...latest.values()].filter(({ version }) => version > 0).sort((a, b) => order(a.key, b.key));
  }

  /** Takes the commands of `randomWrite`. */
  run(command: Command) {
    const [live, mod] = [this.at(this.revision), this.revision + 1];
    if (command.type === 'compact') {
      const kept = new Set(this.at(Number(command.request.revision)));
      this.changes = this.changes.filter((change) => change.mod > command.request.revision || kept.has(change));
    } else if (command.type === 'deleteRange') {
      const span = spanOf(command.request);
      for (const { key } of live) {
        if (includes(span, key)) this.changes.push({ key, value: '', create: 0, mod, version: 0, lease: 0n });
      }
    } else if (command.type === 'txn') {
      for (const put of command.request.success.map(({ request }) => request!.value as pb.PutRequest)) {
        const [key, value] = [String(put.key), String(put.value)];
        const { create = mod, version = 0 } = live.find((each) => each.key === key) ?? {};
        this.changes.push({ key, value, create, mod, version: version + 1, lease: 0n });
      }
    }
    if (this.changes.at(-1)?.mod === mod) this.revision = mod;
  }

  /** The response, and how many keys it is charged. */
  range(request: pb.RangeRequest): [pb.RangeResponse, number] {
    const { minModRevision: minMod, maxModRevision: maxMod, minCreateRevision: min, maxCreateRevision: max } = request;
    const [revision, limit] = [Number(request.revision) || this.revision, Number(request.limit) || Infinity];
    const [span, direction] = [spanOf(request), [0, 1, -1][request.sortOrder]];
    const all = this.at(revision).filter(({ key }) => includes(span, key));
    let found = all.filter(
      ({ mod, create }) => mod >= minMod && mod <= (maxMod || mod) && create >= min && create <= (max || create),
    );
    if (request.countOnly) found = [];
    if (!(direction || minMod || maxMod || min || max)) found = found.slice(0, limit + 1);
    const field = (['key', 'version', 'create', 'mod', 'value'] as const).at(request.sortTarget)!;
    found.sort((a, b) => (direction || 1) * order(a[field], b[field]));
    const kvs = found.slice(0, limit).map((change) => toKeyValue(change, request.keysOnly));
    const stored = new Set(this.changes.map(({ key }) => key).filter((key) => includes(span, key)));
    const response = { header: headerAt(this.revision), kvs, more: found.length > limit, count: BigInt(all.length) };
    return [response, revision === this.revision ? all.length : stored.size];
  }
}

export function randomRequests(random: () => number, keyCount: number) {
  const below = (count: number) => Math.floor(random() * count);
  const key = () => String(below(keyCount));
  const keys = () => {
    const from = key();
    return { key: Buffer.from(from), rangeEnd: Buffer.from(['', '\0', key(), `${from}~`][below(4)]!) };
  };
  type Known = { revision: number; compacted: number };
  const past = ({ revision, compacted }: Known) => revision - below(revision - Math.max(0, compacted));
  const randomWrite = (store: Known): Command => {
    const kind = below(10);
    if (kind === 0) return commands.compact(past(store));
    if (kind < 3) return { type: 'deleteRange', request: { ...keys(), prevKv: true }, quotaBytes: Infinity };
    const puts = [...new Set(Array.from({ length: 1 + below(keyCount / 10) }, key))].map((each) =>
      putOf(each, key(), undefined),
    );
    return {
      type: 'txn',
      request: txn(puts.map((value) => ({ request: { $case: 'requestPut', value } }))),
      quotaBytes: Infinity,
    };
  };
  const randomRange = (store: Known): pb.RangeRequest => {
    const bound = (oneIn: number) => BigInt(below(oneIn) ? 0 : store.revision - below(15));
    return rangeOf(keys(), {
      revision: BigInt([0, 0, past(store), Math.max(0, store.compacted)][below(4)]!),
      limit: BigInt([0, 1, 3, 70][below(4)]!),
      sortOrder: below(3),
      sortTarget: [0, 2, below(5)][below(3)]!,
      countOnly: below(10) === 0,
      keysOnly: below(4) === 0,
      minCreateRevision: bound(6),
      maxCreateRevision: bound(3),
      minModRevision: bound(10),
      maxModRevision: bound(10),
    });
  };
  return { randomWrite, randomRange };
}
