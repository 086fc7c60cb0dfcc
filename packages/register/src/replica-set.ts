import { compareNatural, SynodError, type NodeId } from '@synod/kernel';

/** The replicas and the writer of a register. */
export interface Replication {
  /** The only node that may write, or `any` if every replica may. */
  readonly writer: NodeId;
  /**
   * The nodes that hold the register. A node that is listed twice counts once. A single writer holds the register too,
   * even if it is not listed here.
   */
  readonly replicas: readonly NodeId[];
}

/** The nodes that hold a register, including its writer. A quorum is a majority of these nodes. */
export interface ReplicaSet {
  /** The number by which this node's stored cells refer to the set, counted from 1. */
  readonly number: number;
  /** The only node that may write, or `any` if every replica may. */
  readonly writer: NodeId;
  /**
   * The replicas in natural order. On one node, all sets of the same replicas share one array, so it can be compared by
   * identity.
   */
  readonly replicas: readonly NodeId[];
  /** The replicas without this node. */
  readonly others: readonly NodeId[];
  /** This node is one of the replicas. */
  readonly isHere: boolean;
  /** Whether a change of layout is moving the keys to this set. The keys are not served meanwhile. */
  readonly isSealed?: boolean;
  /** See `LayoutPattern.isHandedOver`. */
  readonly isHandedOver?: boolean;
}

/**
 * Keeps one object for each distinct replica set, and numbers it, so that a stored cell needs to hold only that number.
 */
export class ReplicaSets {
  readonly #self: NodeId;
  readonly #members: ReadonlySet<NodeId>;
  readonly #byNumber = new Map<number, ReplicaSet>();
  readonly #byContent = new Map<string, ReplicaSet>();
  /** A cache by object identity, because `replicaSetOf` usually returns the same object for many keys. */
  readonly #byReplication = new WeakMap<Replication, ReplicaSet>();
  readonly #byReplicas = new Map<string, readonly NodeId[]>();
  #lastNumber = 0;

  constructor(self: NodeId, members: readonly NodeId[]) {
    this.#self = self;
    this.#members = new Set(members);
  }

  /** Loads a stored set under its stored number, at startup. */
  recover(number: number, replication: Replication): void {
    this.#add(number, replication);
  }

  numbered(number: number): ReplicaSet {
    const set = this.#byNumber.get(number);
    if (!set) throw new SynodError('corrupt', `stored record is damaged: no replica set has number ${number}`);
    return set;
  }

  /** The set for a configured register. `key` is only used in the error message. */
  of(key: string, replication: Replication): ReplicaSet {
    let set = this.#byReplication.get(replication);
    if (set) return set;
    set = this.like(replication);
    const stranger = set.isHere ? set.others.find((node) => !this.#members.has(node)) : undefined;
    if (stranger !== undefined) {
      throw new SynodError('config', `members: ${stranger}, a replica of ${JSON.stringify(key)}, is not among them`);
    }
    this.#byReplication.set(replication, set);
    return set;
  }

  /** The set with this writer and these replicas. */
  like(replication: Replication): ReplicaSet {
    return this.#byContent.get(contentOf(replication)) ?? this.#add(this.#lastNumber + 1, replication);
  }

  #add(number: number, replication: Replication): ReplicaSet {
    const replicas = this.#sameArray(replicasOf(replication));
    const others = replicas.filter((node) => node !== this.#self);
    const set = { number, writer: replication.writer, replicas, others, isHere: others.length < replicas.length };
    this.#lastNumber = Math.max(this.#lastNumber, number);
    this.#byNumber.set(number, set);
    this.#byContent.set(contentOf(replication), set);
    return set;
  }

  #sameArray(replicas: readonly NodeId[]): readonly NodeId[] {
    const name = JSON.stringify(replicas);
    const same = this.#byReplicas.get(name) ?? replicas;
    this.#byReplicas.set(name, same);
    return same;
  }
}

export function showReplicaSet({ writer, replicas }: ReplicaSet): string {
  return `writer ${writer}, replicas ${replicas.join(' ')}`;
}

/** The distinct nodes that hold a register, including its writer, in natural order. */
export function replicasOf({ writer, replicas }: Replication): NodeId[] {
  return [...new Set(writer === 'any' ? replicas : [writer, ...replicas])].sort(compareNatural);
}

function contentOf(replication: Replication): string {
  return JSON.stringify([replication.writer, replicasOf(replication)]);
}
