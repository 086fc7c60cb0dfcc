import { spanOf, type pb, type Span } from '../protocol/protocol.js';
import { countBefore } from './index-node.js';

/** The writes of one branch of a transaction. */
interface Branch {
  readonly deletes: Span[];
  /** The two branches of each nested transaction, the smaller one first. */
  readonly nested: Branch[][];
  readonly puts: Span[];
  /** The number of writes, with the nested ones. */
  size: number;
}

/**
 * Whether a branch may put a key twice, or both put and delete it. As in etcd, a put is compared with the writes before
 * it, in this order: the branch's deletes, its nested transactions, its puts.
 */
export function hasDuplicateKey(operations: readonly pb.RequestOp[]): boolean {
  if (operations.length === 0) return false;
  if (operations.length === 1 && operations[0]!.request?.$case !== 'requestTxn') return false;
  const keys: string[] = [];
  const root = branchOf(operations, keys);
  if (root.size < 2 || keys.length === 0) return false;
  const coverage = new Coverage(keys);
  const written: Span[] = [];
  const write = (span: Span): void => {
    written.push(span);
    coverage.add(span, 1);
  };
  const conflicts = ({ deletes, nested, puts }: Branch): boolean => {
    deletes.forEach(write);
    for (const [smaller, larger] of nested) {
      // Only one branch of a nested transaction runs, so the two cannot conflict. The writes of the smaller one are
      // removed while the larger one is checked. Choosing the smaller one means that each write is removed at most log
      // n times.
      const start = written.length;
      if (conflicts(smaller!)) return true;
      const excluded = written.splice(start);
      for (const span of excluded) coverage.add(span, -1);
      if (conflicts(larger!)) return true;
      excluded.forEach(write);
    }
    for (const span of puts) {
      if (coverage.has(span.from)) return true;
      write(span);
    }
    return false;
  };
  return conflicts(root);
}

/** Collects the writes of a list of operations, nested ones included. Also appends the key of each put to `keys`. */
function branchOf(operations: readonly pb.RequestOp[], keys: string[]): Branch {
  const branch: Branch = { deletes: [], nested: [], puts: [], size: 0 };
  for (const { request } of operations) {
    if (request?.$case === 'requestTxn') {
      const [success, failure] = [branchOf(request.value.success, keys), branchOf(request.value.failure, keys)];
      branch.nested.push(success.size < failure.size ? [success, failure] : [failure, success]);
      branch.size += success.size + failure.size;
    } else if (request?.$case === 'requestPut') {
      const key = request.value.key.toString('latin1');
      keys.push(key);
      branch.puts.push({ from: key, to: `${key}\0` });
    } else if (request?.$case === 'requestDeleteRange' && request.value.rangeEnd.toString('latin1') !== '\0') {
      // As in etcd, an open-ended delete (whose `rangeEnd` is a zero byte) is left out of the check for duplicates.
      branch.deletes.push(spanOf(request.value));
    }
  }
  branch.size += branch.deletes.length + branch.puts.length;
  return branch;
}

/** Counts the spans that include each of the given keys. It is a Fenwick tree, so each call takes logarithmic time. */
class Coverage {
  readonly #keys: readonly string[];
  readonly #sums: Int32Array;

  constructor(keys: string[]) {
    this.#keys = keys.sort();
    this.#sums = new Int32Array(keys.length + 1);
  }

  add({ from, to }: Span, count: number): void {
    if (from >= to) return;
    for (let at = this.#placeOf(from); at < this.#sums.length; at += at & -at) this.#sums[at]! += count;
    for (let at = this.#placeOf(to); at < this.#sums.length; at += at & -at) this.#sums[at]! -= count;
  }

  has(key: string): boolean {
    let count = 0;
    for (let at = this.#placeOf(key); at > 0; at -= at & -at) count += this.#sums[at]!;
    return count > 0;
  }

  #placeOf(key: string): number {
    return countBefore(this.#keys, key) + 1;
  }
}
