import { ByteReader, Effects, type Input, type MachineDefinition } from '@synod/kernel';
import { drawIndex, drawSchedule, faultKinds, forgetfulFaults, simulate, Simulation } from '../src/index.js';
import type { System } from '../src/index.js';

type Peaks = { command: number; result: 'kept'; message: { type: 'tell'; peak: number }; record: number };

/** Every node keeps the highest number that it has seen, and sends those that it is given to the others. */
const definePeaks = (nodes: readonly string[]): MachineDefinition<Peaks> => ({
  codec: { encode: (_, peak, writer) => writer.number(peak), decode: (_, bytes) => new ByteReader(bytes).number() },
  live: { from: 'peak', to: 'peak~' },
  recover() {
    let peak = 0;
    const step = (input: Input<Peaks>) => {
      const effects = new Effects<Peaks>();
      const height = input.kind === 'invoke' ? input.command : input.kind === 'deliver' ? input.message.peak : 0;
      if (height > peak) effects.put('peak', (peak = height));
      if (input.kind === 'invoke') effects.toAll(nodes, { type: 'tell', peak });
      if (input.kind === 'invoke') effects.answer(input.id, 'kept');
      return effects;
    };
    return { add: (_, stored) => void (peak = stored), build: () => ({ wakeAt: undefined, step }) };
  },
});

export const peaks: System<{ type: 'climb'; node: string; height: number }> = {
  name: 'peaks',
  survives: faultKinds.filter((kind) => !forgetfulFaults.includes(kind)), // its nodes keep what their disks keep
  operations: ['climb'],
  messages: ['tell'],
  answers: ['kept'],
  subjectOf: (message) => `peak ${(message as Peaks['message']).peak}`,
  plan: (seed, options = {}) =>
    drawSchedule(peaks, seed, options, {}, ({ random, nodes, scaled, moment }) =>
      Array.from({ length: scaled(400) }, moment).map((at) => {
        return { at, type: 'climb', node: nodes[drawIndex(random, nodes.length)]!, height: Math.ceil(at) };
      }),
    ),
  start({ seed, nodes, network, disk }, probe) {
    const answers = { kept: 0 };
    const promised = new Map<string, number>();
    const peakOf = (node: string) => new ByteReader(simulation.durable(node).get('peak') ?? Uint8Array.of(0)).number();
    const check = () => {
      for (const [node, peak] of promised)
        if (peakOf(node) < peak) throw new Error(`${node} has lost its peak ${peak}`);
    };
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
