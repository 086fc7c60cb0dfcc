// Draws the schedules of the system `instances` (`instances-system.ts`), whose servers have the option `discover`.
import type { NodeId } from '@synod/kernel';
import { drawIndex, drawSchedule, seededRandom, withEnoughFaults } from '@synod/simulator';
import type { OperationDraw, PlanOptions, Schedule, System, Timed } from '@synod/simulator';
import { copies } from './neighbours.js';
import { drawProgramOperations, type ProgramOperation } from './programs.js';
import { drawCalls, type ReplicaOperation } from './replica-system.js';

export const changes = ['start', 'stop', 'kill', 'leave', 'move'] as const;

/**
 * An operation of the schedule. With `wipes`, a stopped or killed node also loses its disk, if that is safe.
 * `move` restarts all running nodes at newly drawn addresses.
 */
export type Operation =
  | Extract<ReplicaOperation, { pick: number }>
  | ProgramOperation
  | { readonly type: (typeof changes)[number]; readonly server: NodeId; readonly wipes: boolean };

/** Draws the schedule for a seed. `limits` can hold only numbers, so flags such as `distantMember` are 1 or 0. */
export function planInstances(system: System, seed: number, options: PlanOptions): Schedule<Operation> {
  const random = seededRandom(seed, 'surroundings');
  const oneIn = (count: number): number => Number(random() < 1 / count);
  const beginsAlone = oneIn(5);
  const wanted = beginsAlone ? 3 : [3, 3, 1, 3, 2, 3, 5][seed % 7]!;
  const { nodes = beginsAlone ? 2 + oneIn(3) : Math.min(6, wanted + 1 + (seed % 2)) } = options;
  const limits = {
    voters: beginsAlone ? wanted : Math.min(wanted, nodes),
    removeAfterMs: 2_000 << (seed % 3),
    snapshotEvery: 20 + (seed % 37),
    beginsAlone,
    otherDeployment: oneIn(3),
    otherVersion: oneIn(5),
    distantMember: oneIn(5),
  };
  const schedule = drawSchedule<Operation>(system, seed, { ...options, nodes }, limits, (draw) => [
    ...drawCalls(draw),
    ...drawChanges(draw, beginsAlone ? 2 : limits.voters),
    ...(beginsAlone ? drawJointStops(draw) : []),
    ...(limits.otherDeployment ? drawCopies(draw) : []),
    ...drawProgramOperations(draw),
  ]);
  return options.faults ? schedule : withEnoughFaults(schedule);
}

/**
 * Draws the starts, stops and other changes of instances. The first instances start around one early moment, which is
 * often that of a fault. The first two changes follow within 1.5 s, to disturb the bootstrap.
 */
function drawChanges({ random, nodes, scaled, moment }: OperationDraw, voters: number): Timed<Operation>[] {
  const begin = Math.min(...Array.from({ length: 8 }, moment));
  const start = (server: NodeId, at: number): Timed<Operation> => ({ at, type: 'start', server, wipes: false });
  const starts = nodes.map((node, i) =>
    start(node, i < voters || random() < 0.5 ? begin * (1 - random() / 4) : moment()),
  );
  const others = Array.from({ length: scaled(drawIndex(random, 12)) }, (_, i): Timed<Operation>[] => {
    const at = i < 2 ? begin + random() * 1_500 : moment();
    const server = nodes[drawIndex(random, nodes.length)]!;
    const type = (['stop', 'stop', 'kill', 'kill', 'leave', 'move'] as const)[drawIndex(random, 6)]!;
    return [{ at, type, server, wipes: random() < 0.5 }, start(server, at + random() ** 2 * 8_000)];
  });
  return [...starts, ...others.flat()];
}

/** Two instances stop so close together that one may be in the middle of giving up its vote. */
function drawJointStops({ random, nodes, scaled, moment }: OperationDraw): Timed<Operation>[] {
  const moments = Array.from({ length: scaled(2) }, moment);
  return moments.flatMap((at) =>
    nodes.slice(0, 2).flatMap((server): Timed<Operation>[] => [
      { at: at + random() ** 2 * 1_500, type: 'stop', server, wipes: false },
      { at: at + 3_000 + random() * 1_000, type: 'start', server, wipes: false },
    ]),
  );
}

/**
 * Draws the starts of the instances that run on copies of one disk. Most start within 100 ms of each other, and the
 * rest at unrelated moments. Each is killed once, often while they are deciding which of them may serve.
 */
function drawCopies({ random, moment }: OperationDraw): Timed<Operation>[] {
  const begin = Math.min(moment(), moment(), moment());
  return copies.flatMap((server): Timed<Operation>[] => {
    const startAt = random() < 0.8 ? begin + random() ** 3 * 100 : moment();
    const killAt = startAt + random() ** 2 * 10_000;
    return [
      { at: startAt, type: 'start', server, wipes: false },
      { at: killAt, type: 'kill', server, wipes: false },
      { at: killAt + random() * 1_000, type: 'start', server, wipes: false },
    ];
  });
}
