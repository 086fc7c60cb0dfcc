import { ByteReader, Effects, type Input, type MachineDefinition } from '@synod/kernel';
import { drawIndex, drawSchedule, faultKinds, forgetfulFaults, simulate, Simulation } from '../src/index.js';
import type { OperationDraw, System, Timed } from '../src/index.js';

type Peaks = { command: number; result: 'kept'; message: { type: 'tell'; peak: number }; record: number };
type Climb = { type: 'climb'; node: string; height: number };

/** Every node keeps the highest number that it has seen, and sends those that it is given to the others. */
const definePeaks = (nodes: readonly string[]): MachineDefinition<Peaks> => ({
  codec: {
    encode: (_, peak, writer) => writer.number(peak),
    decode: (_, bytes) => new ByteReader(bytes).number(),
  },
  live: { from: 'peak', to: 'peak~' },
  recover() {
    let peak = 0;

    function raise(height: number, effects: Effects<Peaks>): void {
      if (height <= peak) return;
      peak = height;
      effects.put('peak', peak);
    }

    function step(input: Input<Peaks>): Effects<Peaks> {
      const effects = new Effects<Peaks>();
      if (input.kind === 'deliver') raise(input.message.peak, effects);
      if (input.kind === 'invoke') {
        raise(input.command, effects);
        effects.toAll(nodes, { type: 'tell', peak });
        effects.answer(input.id, 'kept');
      }
      return effects;
    }

    return {
      add(_key, stored) {
        peak = stored;
      },
      build: () => ({ wakeAt: undefined, step }),
    };
  },
});

/** Climbs at random times and nodes. A later one goes higher. */
function drawClimbs({ random, nodes, scaled, moment }: OperationDraw): Timed<Climb>[] {
  const times = Array.from({ length: scaled(400) }, moment);
  return times.map((at) => {
    const node = nodes[drawIndex(random, nodes.length)]!;
    return { at, type: 'climb', node, height: Math.ceil(at) };
  });
}

export const peaks: System<Climb> = {
  name: 'peaks',
  survives: faultKinds.filter((kind) => !forgetfulFaults.includes(kind)), // its nodes keep what their disks keep
  operations: ['climb'],
  messages: ['tell'],
  answers: ['kept'],
  subjectOf: (message) => `peak ${(message as Peaks['message']).peak}`,
  plan: (seed, options = {}) => drawSchedule(peaks, seed, options, {}, drawClimbs),
  start({ seed, nodes, network, disk }, probe) {
    const answers = { kept: 0 };
    const promised = new Map<string, number>();

    function peakOf(node: string): number {
      const stored = simulation.durable(node).get('peak');
      return stored ? new ByteReader(stored).number() : 0;
    }

    function check(): void {
      for (const [node, peak] of promised) {
        if (peakOf(node) < peak) throw new Error(`${node} has lost its peak ${peak}`);
      }
    }

    const definition = () => definePeaks(nodes);
    const simulation = new Simulation<Peaks>({ seed, nodes, network, disk, probe, check, definition });
    simulation.start();
    return {
      simulation,
      answers,
      allows: () => true, // asked as a fault begins: may it happen now?
      operate({ node, height }) {
        if (!simulation.isUp(node)) return false;
        simulation.invoke(node, height, () => {
          answers.kept++;
          promised.set(node, height);
        });
        return true;
      },
      settle() {
        simulation.run({ for: 1000 });
        simulation.invoke(nodes[0]!, 1e6);
        simulation.runUntil(() => nodes.every((node) => peakOf(node) === 1e6), { within: 1000 });
      },
      describe: (node) => [`peak ${peakOf(node)}`],
    };
  },
};

export const coverage = simulate(peaks, { from: 1, to: 20 }); // or throws a violation, with the shortest schedule found
