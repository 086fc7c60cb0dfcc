import { invariant, type NodeId } from '@synod/kernel';
import type { Simulation } from '@synod/simulator';
import { patternsIn, type Layout } from '../layout/layout.js';
import type { RegisterProtocol } from '../protocol.js';
import { registerKeys } from '../replica/records.js';
import type { Replication } from '../replica-set.js';
import type { Place } from './place.js';

const keysPerSet = 3;
/** How long the simulation runs to let the initial writes complete, in virtual ms. */
const writeMs = 100;

/** Keys that are written once, before the layout changes, and never read. Only a copy can bring them to a new replica. */
export class ColdKeys {
  readonly #simulation: Simulation<RegisterProtocol>;
  readonly #written: readonly string[];

  constructor(simulation: Simulation<RegisterProtocol>, sets: ReadonlyMap<string, Replication>) {
    const written: string[] = [];
    for (const [prefix, { writer, replicas }] of sets) {
      for (let number = 0; number < keysPerSet; number++) {
        const key = `${prefix}/${number}`;
        const command = { type: 'write', key, value: Uint8Array.of(number) } as const;
        simulation.invoke(writer === 'any' ? replicas[0]! : writer, command, ({ type }) => {
          if (type === 'written') written.push(key);
        });
      }
    }
    simulation.run({ for: writeMs });
    this.#simulation = simulation;
    this.#written = [...written];
  }

  /** Throws unless the disk at this place has each key that the layout gives its node, and that the node had to copy. */
  check(node: NodeId, place: Place, layout: Layout, hadToCopy: (key: string) => boolean): void {
    const disk = this.#simulation.durable(place);
    for (const key of this.#written) {
      const isDue = patternsIn(layout)(key)!.replicas.includes(node) && hadToCopy(key);
      invariant(!isDue || disk.has(registerKeys.cell(key)), `the new replica ${node} has copied ${key}`);
    }
  }
}
