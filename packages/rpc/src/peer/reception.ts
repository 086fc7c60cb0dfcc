import { SynodError, type NodeId, type TransportEvents } from '@synod/kernel';
import { status } from '../grpc/status.js';
import type { MessageCodec } from '../encoding/message-codec.js';
import type { Hello } from '../gen/synod/peer/v1/peer.js';
import type { Guests } from './guests.js';
import { diskStateIn, hasOtherFingerprint, isDialable, whyNot, type LinkIdentity } from './handshake.js';
import type { InboundStream, Receiver } from './inbound-stream.js';
import type { LinkHistories } from './link-histories.js';
import type { LinkLog } from './link-log.js';
import type { LinkMembers } from './link-members.js';
import { receiverOf } from './link-receiver.js';
import { agreedVersion } from './link-versions.js';
import { closedForNow, type PeerLink } from './peer-link.js';

interface Parts<M> {
  readonly codec: MessageCodec<M>;
  /** All links of the node. The link of a guest is added when it is welcomed. */
  readonly links: Map<NodeId, PeerLink>;
  readonly members: LinkMembers;
  readonly guests: Guests;
  readonly histories: LinkHistories;
  readonly log: LinkLog;
  readonly maxGuests: number;
  /** See `PeerLinksOptions.dynamic`. */
  readonly isDynamic: boolean;
  readonly own: () => LinkIdentity;
  /** Whether the node has recovered from its store, which may hold a newer configuration than its file. */
  readonly hasStarted: () => boolean;
  readonly events: () => TransportEvents<M>;
  /**
   * Whether the link to a peer is switched on. It is not before the links start, after they close, or while the
   * operator has switched it off.
   */
  readonly keeps: (peer: NodeId) => boolean;
  /** An injected fault: while it returns true, the peer's messages, write numbers and heartbeats are ignored. */
  readonly dropsFrom: (peer: NodeId) => boolean;
  /** See `Transport.hold`. */
  readonly isHeld: () => boolean;
  readonly newLink: (peer: NodeId, address: string) => PeerLink;
}

interface Refusal {
  readonly code: status;
  readonly reason: string;
}

/** Whether a caller's disk has taken the place of the one that is known under its name. */
type Succession = 'successor' | 'no successor' | 'not known yet';

/** Answers the hello of each node that dials this one: it refuses the stream, or attaches it to that peer's link. */
export class Reception<M> {
  readonly #parts: Parts<M>;

  constructor(parts: Parts<M>) {
    this.#parts = parts;
  }

  /** See `Greet`. It checks the caller's cluster, then its disk, then that no other process runs under its name. */
  greet(stream: InboundStream, hello: Hello): Receiver | undefined {
    const { links, members, own, events, newLink } = this.#parts;
    const refusal = this.#refusalOf(hello);
    if (refusal) {
      if (hasOtherFingerprint(hello, own())) own().onOtherFingerprint?.();
      stream.end(refusal.code, refusal.reason);
      return undefined;
    }
    const wrongDisk = this.#asksToJoin(hello) ? undefined : members.validate(hello);
    if (wrongDisk) {
      stream.refuse(wrongDisk);
      return undefined;
    }
    const known = links.get(hello.from);
    const link = known ?? newLink(hello.from, hello.address);
    const succession = this.#successionOf(link, hello);
    // A successor takes the name even if the former disk's process still runs.
    const duplicateCheck = succession === 'successor' ? undefined : link.isDuplicate(hello);
    if (duplicateCheck) {
      void duplicateCheck.then((isDuplicate) => {
        if (isDuplicate) this.#refuseDuplicate(stream, link, succession);
        else stream.greetAgain(hello);
      });
      return undefined;
    }
    const whatDiskLacks = events().greet(link.peer, diskStateIn(hello));
    if (whatDiskLacks !== undefined) {
      stream.refuse(new SynodError('disk_cut', whatDiskLacks));
      return undefined;
    }
    this.#welcome(stream, hello, link, succession);
    if (!known) this.#addGuest(link);
    return this.#receive(stream, hello, link);
  }

  /**
   * Returns a reason to refuse the caller that does not depend on which disk or process it is; undefined if there is
   * none.
   */
  #refusalOf(hello: Hello): Refusal | undefined {
    const { links, guests, histories, maxGuests, own, hasStarted, keeps } = this.#parts;
    if (!hasStarted()) return notNow(closedForNow);
    const { self } = own();
    const comparesGenerations = hello.history === undefined;
    const problem = whyNot(hello, own(), comparesGenerations);
    if (problem !== undefined) return mismatch(problem);
    const isKnown = links.has(hello.from);
    if (!isKnown && !this.#mayBeGuest(hello)) {
      own().onUnknownNode?.(hello.from);
      return mismatch(`${self} knows no node '${hello.from}'`);
    }
    if (!keeps(hello.from) || histories.mustWait(hello)) return notNow(closedForNow);
    // The history is checked before the disk and the process. What this node knows about replacements and running
    // processes does not apply to a node with another cluster id.
    const conflict = histories.judge(hello);
    if (conflict !== undefined) return mismatch(conflict);
    if (!isKnown && guests.size >= maxGuests) {
      return notNow(`${self} has too many links to non-members (limit ${maxGuests})`);
    }
    return undefined;
  }

  /** A link needs both directions, so a guest must say where it can be dialled. */
  #mayBeGuest(hello: Hello): boolean {
    return this.#hasAddress(hello) && this.#parts.guests.admits(hello.from);
  }

  #hasAddress(hello: Hello): boolean {
    return this.#parts.isDynamic && isDialable(hello.address);
  }

  /**
   * An empty disk that asks to join was never a member, so no replacement has superseded it. Say that S2 was once
   * replaced, was removed, and now joins again. A lagging S1 still has the record of that replacement, and must not stop
   * S2 for it. The leader decides whether S2 may join.
   */
  #asksToJoin({ history, waits }: Hello): boolean {
    return this.#parts.isDynamic && history?.role === 'empty joiner' && !waits;
  }

  #successionOf(link: PeerLink, hello: Hello): Succession {
    const { members, isDynamic } = this.#parts;
    if (!isDynamic) return members.isBehind(hello) ? 'successor' : 'no successor';
    // A server that joined later always looks like a replacement that `members` does not know yet. It is therefore
    // compared with the process that is linked under its name.
    const succeeds = link.isSucceededBy(hello);
    if (succeeds === undefined) return 'not known yet';
    return succeeds ? 'successor' : 'no successor';
  }

  #refuseDuplicate(stream: InboundStream, { peer, address }: PeerLink, succession: Succession): void {
    // The process that answers at the peer's address may run on a former disk. Until it has sent its own hello, the
    // caller cannot be called a duplicate, so it is only told to try again later.
    if (succession === 'not known yet') return stream.end(status.UNAVAILABLE, closedForNow);
    const reason = `${peer} is already running at ${address}: a second process cannot use its name, or a copy of its data`;
    this.#parts.log.duplicate(peer, address);
    stream.refuse(new SynodError('replaced', reason));
  }

  #welcome(stream: InboundStream, hello: Hello, link: PeerLink, succession: Succession): void {
    const { histories, own } = this.#parts;
    const events = this.#parts.events();
    histories.accept(hello);
    stream.welcome(events.standing.incarnation, events.history ? true : undefined);
    // A new node learns its peers' addresses only over a link, so it must be able to dial back a peer that has moved.
    if (succession === 'successor' && isDialable(hello.address)) link.dialAt(hello.address);
    if (this.#hasAddress(hello)) link.claim(hello.address);
    link.accept(stream, hello, agreedVersion(hello, own().versions)!);
  }

  #addGuest(link: PeerLink): void {
    const { links, guests } = this.#parts;
    links.set(link.peer, link);
    link.keep(true);
    guests.add(link);
  }

  #receive(stream: InboundStream, hello: Hello, link: PeerLink): Receiver {
    const { codec, log, histories, guests, events, dropsFrom, isHeld } = this.#parts;
    if (isHeld()) link.hold(true);
    const isDropped = (): boolean => dropsFrom(link.peer);
    return receiverOf({ codec, log, histories, guests, link, stream, hello, events: events(), isDropped });
  }
}

/** The two nodes do not belong together. */
function mismatch(reason: string): Refusal {
  return { code: status.FAILED_PRECONDITION, reason };
}

/** A later attempt may succeed. */
function notNow(reason: string): Refusal {
  return { code: status.UNAVAILABLE, reason };
}
