import type { Admission, Input, Machine, MachineDefinition, NodeId, Output, Time } from '@synod/kernel';
import type { Replacement } from '../membership/configuration.js';
import type { RegisterMessage } from '../messages.js';
import type { RegisterProtocol } from '../protocol.js';

/** Where a node may run: at first under its own name, after a replacement perhaps elsewhere. */
export type Place = NodeId;

/** Where the disk comes to life that replaces one which may come back. */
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
  /** Real links refuse a new node for the fingerprint of its file, until it has a layout. */
  #hasOtherFingerprint: boolean;

  constructor(place: Place, nodes: readonly NodeId[], spares: readonly Place[], isNewNode: boolean) {
    this.#hasOtherFingerprint = isNewNode;
    this.#nodes = nodes;
    this.#spares = spares.filter((spare) => spare !== place);
    this.#place = place;
  }

  /** The machine's callback. */
  readonly learn = (replacements: readonly Replacement[]): void => {
    for (const { node, address } of replacements) this.#addresses.set(node, address);
  };

  /** The machine's callback. */
  readonly onLayout = (): void => {
    this.#hasOtherFingerprint = false;
  };

  /** The machine, which knows names only, as a loop at this place runs it. */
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
        // A real link to an unknown node begins only once a layout lists it, with a hello that knows that layout.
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
        // The loop remembers only a few strangers. A real one sees both places of a node under one name.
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

  /** A connection with somebody who is not where this node takes him to be is none. */
  #named(input: Input<RegisterProtocol>): Input<RegisterProtocol> {
    if (input.kind === 'deliver') {
      // This stands in for the layout that a real server fetches when it is refused.
      const hasLayout = input.message.type === 'configuration' && input.message.layout !== undefined;
      return this.#hasOtherFingerprint && !hasLayout ? { kind: 'wake' } : { ...input, from: nodeAt(input.from) };
    }
    if (input.kind !== 'link') return input;
    const node = nodeAt(input.peer);
    return this.#placeOf(node) === input.peer ? { ...input, peer: node } : { kind: 'wake' };
  }

  /** Replacements are sent to the former disk as well, because they answer its requests. */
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

/** What a disk claims towards a node, it claims towards each place of that node. */
function towardsBothPlaces(admission: Admission): Admission {
  const by = admission.by.flatMap((node) => [node, sparePlace(node)]);
  const peerDisks = new Map(admission.peerDisks);
  for (const [node, identity] of admission.peerDisks ?? []) peerDisks.set(sparePlace(node), identity);
  return { ...admission, by, peerDisks };
}
