// How a disk gets its cluster id if the servers that admit it may be a minority of its group. That happens among registers,
// where only the servers that share a replica set admit each other.
//
// Say that S1 to S5 form a chain of sets, and S3 starts late. If S1 and S2 made an id from their two disks, and S4 and S5 one
// from theirs, the group would have two ids permanently. So there is one rule: **a disk takes an id that its group has given
// it, or makes one that names the disks of a majority of the group.** Any two majorities share a disk, so their ids match.
import type { NodeId } from '../machine.js';
import type { HistoryClaim } from '../ports.js';
import { quorumSize } from '../quorum.js';
import { historyRecord } from './cluster-claims.js';

/** What a disk without a cluster id has learned from the handshakes of its group. */
export class GroupBootstrap {
  readonly #own: HistoryClaim;
  readonly #groupSize: number;
  readonly #claims: ReadonlyMap<NodeId, HistoryClaim>;
  readonly #admitterDisks: readonly string[];

  /**
   * @param claims - The latest claim of each server that this one has met since its start.
   * @param admitterDisks - The disks of the peers that have admitted this one.
   */
  constructor(
    own: HistoryClaim,
    group: ReadonlySet<NodeId>,
    claims: ReadonlyMap<NodeId, HistoryClaim>,
    admitterDisks: readonly string[],
  ) {
    this.#own = own;
    this.#groupSize = group.size;
    this.#claims = new Map(
      [...claims].filter(([node, claim]) => group.has(node) && claim.generation === own.generation),
    );
    this.#admitterDisks = admitterDisks;
  }

  /** The disks that this one's id would name. */
  get disks(): readonly string[] {
    return this.#givenId ?? this.#blankDisks;
  }

  /** Whether `disks` may become the id. To replace its only partner, a server must do without a majority. */
  isEnough(isReplacing: boolean): boolean {
    const needed = isReplacing && this.#groupSize === 2 ? 1 : quorumSize(this.#groupSize);
    return this.#givenId !== undefined || this.#blankDisks.length >= needed;
  }

  /**
   * Whether a sender's id is that of this disk's group, although the sender has not admitted this disk. That holds if the id
   * names this disk. After a restore it also holds if a server has the id that is no peer, and so could never admit it.
   */
  recognises({ founding }: HistoryClaim): boolean {
    const { disk, generation, view } = this.#own;
    if (founding.includes(disk)) return true;
    if (generation === undefined || founding.length === 0) return false;
    const witnesses = [...this.#claims].filter(
      ([node, claim]) => !view?.members.includes(node) && claim.founding.length > 0,
    );
    return witnesses.some(([, claim]) => !historyRecord.differ(claim.founding, founding));
  }

  /**
   * An id that names this disk, or that of a peer which has admitted it. Any other id will not do: if S1 and S2 have both lost
   * their disks, they must not take the id of S5, and serve their registers as never written.
   */
  get #givenId(): readonly string[] | undefined {
    const withId = [...this.#claims.values()].filter(({ founding }) => founding.length > 0);
    const giver = withId.find(
      ({ disk, founding }) => founding.includes(this.#own.disk) || this.#admitterDisks.includes(disk),
    );
    return giver?.founding;
  }

  /**
   * This disk, and the others that take part in the bootstrap. A disk that has an id would make the new one match an old
   * cluster's. One that waits as a replacement is a second disk of its server, which two majorities need not share.
   */
  get #blankDisks(): string[] {
    const blank = [...this.#claims.values()].filter(
      ({ founding, view }) => founding.length === 0 && view?.role !== 'empty joiner',
    );
    return [this.#own.disk, ...blank.map(({ disk }) => disk)];
  }
}
