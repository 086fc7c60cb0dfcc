import type { NodeId } from '@synod/kernel';
import type { LinkEvent } from './link-event.js';
import { closedForNow } from './peer-link.js';

/** Reports the events of a node's links. A condition that persists is reported once. */
export class LinkLog {
  readonly #report: (event: LinkEvent) => void;
  readonly #refusals = new Map<NodeId, string>();
  /** The latest failure of each peer whose link has not been up since. */
  readonly #failures = new Map<NodeId, string>();
  readonly #dropping = new Set<NodeId>();
  #dropped = 0;

  constructor(report: (event: LinkEvent) => void = () => {}) {
    this.#report = report;
  }

  /** Messages that were not sent. */
  get dropped(): number {
    return this.#dropped;
  }

  changed(peer: NodeId, up: boolean): void {
    if (up) this.#refusals.delete(peer);
    if (up) this.#failures.delete(peer);
    const message = `the link to ${peer} is ${up ? 'up' : 'down'}`;
    this.#report({ level: 'info', kind: up ? 'link-up' : 'link-down', peer, message });
  }

  forget(peer: NodeId): void {
    this.#refusals.delete(peer);
    this.#failures.delete(peer);
    this.#dropping.delete(peer);
  }

  /** Why the latest dial failed; undefined if none has failed since the link was last up. */
  failureOf(peer: NodeId): string | undefined {
    return this.#failures.get(peer);
  }

  /** Why the peer last refused this node; undefined if it has not since the link was last up. */
  refusalOf(peer: NodeId): string | undefined {
    return this.#refusals.get(peer);
  }

  unreachable(peer: NodeId, address: string, reason: string): void {
    const isReported = (this.#failures.get(peer) ?? closedForNow) !== closedForNow;
    this.#failures.set(peer, reason);
    if (isReported || reason === closedForNow) return;
    const message = `cannot reach ${peer} at ${address}: ${reason}`;
    this.#report({ level: 'warn', kind: 'link-unreachable', peer, message, address, reason });
  }

  refused(peer: NodeId, address: string, reason: string, what = `${peer} refuses this node`): void {
    if (!this.noteRefusal(peer, reason)) return;
    const message = `${what}: ${reason}`;
    this.#report({ level: 'error', kind: 'link-refused', peer, message, address, reason });
  }

  /**
   * Reports that another server answers at a peer's address. It is only a warning, because in a cluster whose members
   * change, a new server often gets the address of one that is gone.
   */
  addressTaken(peer: NodeId, address: string, reason: string): void {
    if (!this.noteRefusal(peer, reason)) return;
    const advice = `If ${peer} is gone permanently, remove that member; instances do so by themselves`;
    const message = `another server has the address of ${peer}, ${address}: ${reason}. ${advice}`;
    this.#report({ level: 'warn', kind: 'link-refused', peer, message, address, reason });
  }

  /** Remembers a refusal without reporting it. Returns whether the reason is a new one. */
  noteRefusal(peer: NodeId, reason: string): boolean {
    const isNew = this.#refusals.get(peer) !== reason;
    this.#failures.set(peer, reason);
    this.#refusals.set(peer, reason);
    return isNew;
  }

  otherHistory(peer: NodeId, reason: string): void {
    const advice = 'Stop the servers of the unwanted one, and keep their data directories';
    const message = `${peer} and this server do not share a history (${reason}). ${advice}`;
    this.#report({ level: 'error', kind: 'link-other-history', peer, message, reason });
  }

  duplicate(peer: NodeId, address: string): void {
    const message = `refused a second process that claims to be ${peer}: ${peer} is running at ${address}`;
    this.#report({ level: 'error', kind: 'link-duplicate', peer, message, address });
  }

  failed(peer: NodeId, error: Error): void {
    this.#report({ level: 'error', kind: 'link-failed', peer, message: error.message });
  }

  /** Notes a successful send, so that the next dropped message is reported again. */
  sent(peer: NodeId): void {
    this.#dropping.delete(peer);
  }

  drop(peer: NodeId, messages: number, reason: string): void {
    this.#dropped += messages;
    if (this.#dropping.has(peer)) return;
    this.#dropping.add(peer);
    const message = `messages to ${peer} are dropped: ${reason}`;
    this.#report({ level: 'warn', kind: 'message-dropped', peer, message });
  }
}
