import type { Admission, Input, Machine, MachineDefinition, NodeId, Output, Time } from '@synod/kernel';
import type { Replacement } from '../membership/configuration.js';
import type { RegisterMessage } from '../messages.js';
import type { RegisterProtocol } from '../protocol.js';

/**
 * The address of a simulated machine. A node first runs at the place with its own name, and a replacement may move it
 * to a spare one.
 */
export type Place = NodeId;

/**
 * The second place of a node, such as `S1'`. A replacement runs there if the former disk is to stay available at the
 * first.
 */
export function sparePlace(node: NodeId): Place {
  return `${node}'`;
}

/** The node that runs at a place. */
export function nodeAt(place: Place): NodeId {
  return place.replace(/'$/, '');
}

/** Plays a node's transport: it knows each peer's place from the node's own configuration, and which are reachable. */
export class Neighbourhood {
  readonly #place: Place;
  readonly #nodes: readonly NodeId[];
  readonly #spares: readonly Place[];
  readonly #addresses = new Map<NodeId, Place>();
  readonly #up = new Set<Place>();
  /**
   * True for a new node until it has a layout. Real peers refuse its links until then, because its cluster file has
   * another fingerprint.
   */
  #hasOtherFingerprint: boolean;

  constructor(place: Place, nodes: readonly NodeId[], spares: readonly Place[], isNewNode: boolean) {
    this.#hasOtherFingerprint = isNewNode;
    this.#nodes = nodes;
    this.#spares = spares.filter((spare) => spare !== place);
    this.#place = place;
  }

  /** The machine's `onReplacements` callback. It records the new address of each replaced node. */
  readonly learn = (replacements: readonly Replacement[]): void => {
    for (const { node, address } of replacements) this.#addresses.set(node, address);
  };

  /** The machine's `onLayout` callback. Once a new node has a layout, it receives all messages. */
  readonly onLayout = (): void => {
    this.#hasOtherFingerprint = false;
  };

  /**
   * Wraps a machine, which addresses peers by node name, so that it can run in the simulator, which addresses them by
   * place.
   */
  house(definition: MachineDefinition<RegisterProtocol>): MachineDefinition<RegisterProtocol> {
    return {
      ...definition,
      recover: (reader, now) => {
        const builder = definition.recover(reader, now);
        return { add: (key, record) => builder.add(key, record), build: () => this.#housed(builder.build()) };
      },
    };
  }

  #housed(machine: Machine<RegisterProtocol>): Machine<RegisterProtocol> {
    const nodes = this.#nodes;
    return {
      get wakeAt() {
        return machine.wakeAt;
      },
      get hasGathered() {
        return machine.hasGathered ?? false;
      },
      get admission() {
        const { admission } = machine;
        if (!admission) return undefined;
        // A real link to a new peer opens only once a layout lists that peer, so its handshake already reflects the
        // layout. Simulated links exist from the start, so the nodes that are not peers yet are added to
        // `Admission.namedTo` in advance.
        const { members } = machine.clusterView!();
        const unknown = nodes.filter((node) => !members.includes(node));
        return towardsBothPlaces({ ...admission, namedTo: [...(admission.namedTo ?? []), ...unknown] });
      },
      isSuperseded: (place, identity, knownAs) => machine.isSuperseded?.(nodeAt(place), identity, knownAs) ?? false,
      get hasHistory() {
        return machine.hasHistory ?? false;
      },
      clusterView: () => {
        const view = machine.clusterView!();
        // Spare places are added to `members` and `listed`, because the kernel's loop may forget the disk of a peer
        // that is in neither. A real loop sees both places of a node under one name.
        const members = [...view.members, ...this.#spares.filter((spare) => view.members.includes(nodeAt(spare)))];
        const listed = [...nodes, ...this.#spares];
        return { ...view, members, listed, admittedBy: view.admittedBy.map((node) => this.#placeOf(node)) };
      },
      useIdSource: (source) => machine.useIdSource?.(source),
      step: (input, now) => this.#step(machine, input, now),
    };
  }

  #step(machine: Machine<RegisterProtocol>, input: Input<RegisterProtocol>, now: Time): Output<RegisterProtocol> {
    const before = new Map(this.#addresses);
    if (input.kind === 'link') {
      if (input.up) this.#up.add(input.peer);
      else this.#up.delete(input.peer);
    }
    // A real handshake announces a replaced node's address, even to a machine that does not trust its configuration yet.
    if (input.kind === 'deliver' && input.message.type === 'configuration') {
      this.learn(
        input.message.replacements.filter(({ address }) => address === input.from && address !== nodeAt(address)),
      );
    }
    const output = machine.step(this.#named(input), now);
    const moved = [...this.#addresses].filter(([node, place]) => before.get(node) !== place);
    const dialled = moved.map(([peer, place]) => machine.step({ kind: 'link', peer, up: this.#up.has(place) }, now));
    return joined([output, ...dialled].map((one) => this.#addressed(one)));
  }

  /**
   * Translates the place in an input into a node name. An input that a real transport would not deliver, such as a link
   * event from a place that is not the peer's known address, becomes a plain `wake`.
   */
  #named(input: Input<RegisterProtocol>): Input<RegisterProtocol> {
    if (input.kind === 'deliver') {
      // A new node receives only messages that carry a layout. They stand in for the layout that a real server fetches
      // when its links are refused.
      const hasLayout = input.message.type === 'configuration' && input.message.layout !== undefined;
      return this.#hasOtherFingerprint && !hasLayout ? { kind: 'wake' } : { ...input, from: nodeAt(input.from) };
    }
    if (input.kind !== 'link') return input;
    const node = nodeAt(input.peer);
    return this.#placeOf(node) === input.peer ? { ...input, peer: node } : { kind: 'wake' };
  }

  /**
   * Translates the recipients of messages into places. A configuration also goes to a moved node's first place, so that
   * the former disk learns that it was replaced.
   */
  #addressed(output: Output<RegisterProtocol>): Output<RegisterProtocol> {
    const send = output.send.flatMap(({ to, message }) =>
      this.#placesFor(to, message).map((place) => ({ to: place, message })),
    );
    return { ...output, send };
  }

  #placesFor(node: NodeId, { type }: RegisterMessage): Place[] {
    const place = this.#placeOf(node);
    return type === 'configuration' && place !== node ? [place, node] : [place];
  }

  #placeOf(node: NodeId): Place {
    return node === nodeAt(this.#place) ? this.#place : (this.#addresses.get(node) ?? node);
  }
}

function joined(outputs: readonly Output<RegisterProtocol>[]): Output<RegisterProtocol> {
  return {
    persist: outputs.flatMap(({ persist }) => persist),
    send: outputs.flatMap(({ send }) => send),
    complete: outputs.flatMap(({ complete }) => complete),
  };
}

/** Extends a disk's handshake so that a peer's entries in `by` and `peerDisks` also apply to its spare place. */
function towardsBothPlaces(admission: Admission): Admission {
  const by = admission.by.flatMap((node) => [node, sparePlace(node)]);
  const peerDisks = new Map(admission.peerDisks);
  for (const [node, identity] of admission.peerDisks ?? []) peerDisks.set(sparePlace(node), identity);
  return { ...admission, by, peerDisks };
}
