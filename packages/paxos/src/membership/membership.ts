import { invariant, SynodError, type NodeId } from '@synod/kernel';
import type { Block, Change } from '../block.js';
import type { Member } from './member.js';
import type { Snapshot } from '../messages.js';
import type { PaxosEffects } from '../options.js';
import { paxosKeys } from '../encoding/records.js';

/**
 * The members of the cluster. Their names never change; a *replacement* gives a name a new disk and address, for the
 * heights above the block that carries it. Requested changes are kept in memory, and this server proposes them one at a
 * time in its new blocks. A request is dropped once any replacement of that server is committed, or when a round finds
 * no majority (`giveUp`).
 */
export class Membership<T> {
  readonly #self: NodeId;
  readonly #names: readonly NodeId[];
  readonly #replaced = new Map<NodeId, Member>();
  #wanted: readonly Change[] = [];

  constructor(self: NodeId, names: readonly NodeId[]) {
    this.#self = self;
    this.#names = names;
  }

  recover(server: NodeId, member: Member): void {
    this.#replaced.set(server, member);
  }

  /** The disk and address from a server's latest replacement; undefined if it was never replaced. */
  get(server: NodeId): Member | undefined {
    return this.#replaced.get(server);
  }

  /** All servers that were ever replaced. */
  all(): Iterable<readonly [server: NodeId, member: Member]> {
    return this.#replaced;
  }

  /** The oldest pending replacement, which this server puts into the next new block that it proposes. */
  get wanted(): Change | undefined {
    return this.#wanted[0];
  }

  /** Returns the member if the server's latest replacement has exactly this disk and address. */
  standing(change: Change): Member | undefined {
    const member = this.#replaced.get(change.server);
    return member && isOf(member, change) ? member : undefined;
  }

  /** Returns an error if this server cannot propose the change. */
  validate({ server, disk, address }: Change): SynodError | undefined {
    if (!this.#names.includes(server)) {
      const names = this.#names.join(', ');
      return new SynodError('unknown_server', `there is no server ${JSON.stringify(server)}: write ${names}`);
    }
    if (!/^[0-9a-f]{16}$/.test(disk)) {
      return wrong(`disk: ${JSON.stringify(disk)} is not a disk identity: expected 16 hexadecimal digits`);
    }
    if (address === '') return wrong('address: is empty: write host:port, for example 127.0.0.1:7001');
    if (server === this.#self)
      return wrong(`${server} cannot propose its own replacement: send the request to another server`);
    for (const [other, member] of this.#replaced) {
      if (other !== server && member.disk === disk) return wrong(`disk: ${disk} already belongs to ${other}`);
    }
    return undefined;
  }

  /** @deprecated Use `validate`. */
  objectionTo(change: Change): SynodError | undefined {
    return this.validate(change);
  }

  /** Returns the member if this change is already in effect. Otherwise adds the change to the pending ones. */
  want(change: Change): Member | undefined {
    const standing = this.standing(change);
    if (standing) return standing;
    if (!this.#wanted.some((wanted) => isSame(wanted, change))) this.#wanted = [...this.#wanted, change];
    return undefined;
  }

  /** Drops the pending changes because there is no majority. Their callers get an error, and may retry. */
  giveUp(): void {
    this.#wanted = [];
  }

  /**
   * Records the replacement in a committed block. `sequence` is the number of the replaced server's last entry up to
   * and including that block.
   */
  apply({ height }: Block<T>, { server, disk, address }: Change, sequence: number, effects: PaxosEffects<T>): Member {
    const member: Member = { height, disk, address, sequence };
    this.#set(server, member, effects);
    return member;
  }

  /** Takes over the members of a snapshot. Returns those that have changed. */
  adopt(members: Snapshot['members'], effects: PaxosEffects<T>): Snapshot['members'] {
    const changed = members.filter(([server, { height }]) => height > (this.#replaced.get(server)?.height ?? 0));
    for (const [server, member] of changed) this.#set(server, member, effects);
    return changed;
  }

  #set(server: NodeId, member: Member, effects: PaxosEffects<T>): void {
    invariant(member.height > (this.#replaced.get(server)?.height ?? 0), 'a server never returns to an earlier disk');
    this.#replaced.set(server, member);
    // Drop all pending replacements of this server. A caller that wanted a different one gets an error from
    // `Replacing`.
    this.#wanted = this.#wanted.filter((wanted) => wanted.server !== server);
    effects.put(paxosKeys.member(server), { kind: 'member', ...member });
  }
}

function isSame(a: Change, b: Change): boolean {
  return a.server === b.server && isOf(a, b);
}

function isOf(a: Pick<Change, 'disk' | 'address'>, b: Pick<Change, 'disk' | 'address'>): boolean {
  return a.disk === b.disk && a.address === b.address;
}

function wrong(what: string): SynodError {
  return new SynodError('invalid_argument', what);
}
