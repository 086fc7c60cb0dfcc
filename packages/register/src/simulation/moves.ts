import type { NodeId } from '@synod/kernel';
import type { Simulation } from '@synod/simulator';
import type { RegisterProtocol } from '../protocol.js';
import { registerKeys, registerRecordCodec } from '../replica/records.js';
import { sparePlace, type Place } from './place.js';

/** The operator's retry interval in virtual ms, and the number of tries on one node before the next. */
const askMs = 500;
const triesPerNode = 8;

interface ReplaceRequest {
  readonly node: NodeId;
  readonly by: readonly NodeId[];
  readonly done: () => void;
}

/** The operator of a simulated cluster: replaces nodes, and tracks where each one runs. */
export class Moves {
  readonly #simulation: Simulation<RegisterProtocol>;
  /** Where the current disk of each replaced node runs. Nodes that were never replaced have no entry. */
  readonly #places = new Map<NodeId, Place>();
  /** Where former disks may still run. */
  readonly #former = new Set<Place>();
  /** The replacement in progress. Late answers to an earlier one must not complete it. */
  #current: ReplaceRequest | undefined;
  #clients = 0;
  #isHurried = false;

  constructor(simulation: Simulation<RegisterProtocol>) {
    this.#simulation = simulation;
  }

  get inProgress(): boolean {
    return this.#current !== undefined;
  }

  /** Whether a former disk still runs, and may not know where another node runs now. */
  get hasFormerWithOldAddresses(): boolean {
    const isFormerUp = [...this.#former].some((place) => this.#simulation.isUp(place));
    return isFormerUp && this.#places.size > 1;
  }

  wasReplaced(node: NodeId): boolean {
    return this.#places.has(node);
  }

  /** Whether an empty disk at this place starts as a replacement. */
  isNew(place: Place): boolean {
    return [...this.#places.values()].includes(place);
  }

  isFormer(place: Place): boolean {
    return this.#former.has(place);
  }

  placeOf(node: NodeId): Place {
    return this.#places.get(node) ?? node;
  }

  /** Where a client of this node sends its request. Every second one goes to the former disk while that is up. */
  placeFor(node: NodeId): Place {
    const asksFormer = this.#former.has(node) && this.#simulation.isUp(node) && ++this.#clients % 2 === 0;
    return asksFormer ? node : this.placeOf(node);
  }

  begin(node: NodeId, former: 'gone' | 'back', by: readonly NodeId[], done: () => void): boolean {
    const place = former === 'gone' ? this.placeOf(node) : sparePlace(node);
    if (former === 'back') {
      if (this.#places.has(node)) return false;
      this.#former.add(node);
    } else {
      if (this.#simulation.isUp(place)) this.#simulation.crash(place);
      this.#simulation.loseDisk(place);
    }
    this.#places.set(node, place);
    this.#simulation.restart(place);
    this.#current = { node, by, done };
    this.#ask(this.#current, 0);
    return true;
  }

  /**
   * Makes the operator move on, at its next try, from a node that answers `unknown_server`, as a removed node does,
   * instead of retrying it.
   */
  hurry(): void {
    this.#isHurried = true;
  }

  /** Sends requests to each former disk that still runs, so that it learns of its replacement and stops. */
  endFormer(keys: readonly string[]): void {
    for (const place of this.#former) {
      if (!this.#simulation.isUp(place)) continue;
      for (const key of keys) this.#simulation.invoke(place, { type: 'read', key });
      this.#simulation.runUntil(() => !this.#simulation.isUp(place), {
        within: 3000,
        goal: `that the former disk of ${place} has stopped serving`,
      });
    }
  }

  /** Asks the running nodes of `by` in turn, until one confirms the replacement. */
  #ask(request: ReplaceRequest, asked: number): void {
    const { node, by, done } = request;
    if (this.#current !== request) return;
    const [simulation, place] = [this.#simulation, this.placeOf(node)];
    const up = by.filter((other) => other !== node && simulation.isUp(this.placeOf(other)));
    const stored = simulation.durable(place).get(registerKeys.node);
    const record = stored && registerRecordCodec.decode(registerKeys.node, stored);
    // The command first asks the new server for its disk. A waiting disk has no links, so this may be its first step.
    if (!record && simulation.isUp(place)) simulation.invoke(place, { type: 'status' });
    let next = asked + 1;
    if (record?.kind === 'node' && up.length > 0) {
      const other = up[Math.floor(asked / triesPerNode) % up.length]!;
      const command = { type: 'replace', node, disk: record.identity, address: place } as const;
      simulation.invoke(this.placeOf(other), command, (result) => {
        if (this.#isHurried && result.type === 'error' && result.error.code === 'unknown_server')
          next = asked - (asked % triesPerNode) + triesPerNode;
        if (result.type !== 'replaced' || this.#current !== request) return;
        this.#current = undefined;
        done();
      });
    }
    simulation.after(askMs, () => this.#ask(request, next));
  }
}
