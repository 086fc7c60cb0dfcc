import { invariant, type NodeId, type DiskState, type TransportEvents } from '@synod/kernel';
import type { Directory } from './directory.js';
import type { SimulatedDisk } from './disk.js';

/** Passes network events to a node, translating simulated nodes into the names that its machine knows. */
export class NamedEvents<M> implements TransportEvents<M> {
  readonly history: TransportEvents<M>['history'];
  readonly #node: NodeId;
  readonly #directory: Directory;
  readonly #disk: SimulatedDisk;
  readonly #events: TransportEvents<M>;
  readonly #former: (from: NodeId) => void;
  readonly #linked = new Set<NodeId>();
  /** The latest disk state of each node that asked for a link. */
  readonly #standings = new Map<NodeId, DiskState>();
  /** For each name, the greeting that was passed on last. */
  readonly #greeted = new Map<NodeId, DiskState>();

  /** `former` is called for a message from a node that, as far as this one knows, does not hold its name. */
  constructor(
    node: NodeId,
    { directory, disk }: { readonly directory: Directory; readonly disk: SimulatedDisk },
    events: TransportEvents<M>,
    former: (from: NodeId) => void,
  ) {
    this.#disk = disk;
    this.#former = former;
    this.#node = node;
    this.#directory = directory;
    this.#events = events;
    const { history } = events;
    this.history = history && {
      get claim() {
        return history.claim;
      },
      judge: (peer, claim) => history.judge(directory.nameOf(peer), claim),
      accept: (peer, claim) => history.accept(directory.nameOf(peer), claim),
    };
  }

  get standing(): DiskState {
    return this.#events.standing;
  }

  /** Passes on only the greeting of the node that holds the name, as far as this one knows. */
  greet(peer: NodeId, standing: DiskState): string | undefined {
    this.#standings.set(peer, standing);
    if (!this.#knows(peer)) return undefined;
    const refusal = this.#passOnGreeting(peer, standing);
    invariant(
      refusal !== undefined || !this.#disk.mustRefuse(standing),
      () => `${this.#node} welcomes ${peer} on a disk that lacks a write which it has heard of`,
    );
    return refusal;
  }

  heard(peer: NodeId, number: number): void {
    if (!this.#knows(peer)) return;
    const name = this.#directory.nameOf(peer);
    const standing = this.#standings.get(peer)!;
    // The name has just moved, and `moved` is still to come. The write would count as one of another process.
    if (this.#greeted.get(name) !== standing) this.#passOnGreeting(peer, standing);
    this.#disk.hear(standing, number);
    this.#events.heard(name, number);
  }

  refused(reason: string): void {
    this.#events.refused(reason);
  }

  deliver(from: NodeId, message: M): void {
    if (!this.#knows(from)) this.#former(from);
    this.#events.deliver(this.#directory.nameOf(from), message);
  }

  link(peer: NodeId, up: boolean): void {
    if (up) this.#linked.add(peer);
    else this.#linked.delete(peer);
    if (this.#knows(peer)) this.#events.link(this.#directory.nameOf(peer), up);
  }

  /** The node looks for a name somewhere else now. */
  moved(name: NodeId, from: NodeId, to: NodeId): void {
    const standing = this.#standings.get(to);
    if (standing) this.#passOnGreeting(to, standing);
    if (this.#linked.has(from)) this.#events.link(name, false);
    if (this.#linked.has(to)) this.#events.link(name, true);
  }

  #passOnGreeting(peer: NodeId, standing: DiskState): string | undefined {
    const name = this.#directory.nameOf(peer);
    this.#greeted.set(name, standing);
    return this.#events.greet(name, standing);
  }

  #knows(peer: NodeId): boolean {
    return this.#directory.knows(this.#node, peer);
  }
}
