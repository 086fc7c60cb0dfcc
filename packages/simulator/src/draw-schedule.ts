import type { NodeId, Random } from '@synod/kernel';
import { least } from './coverage.js';
import { drawCounts, faultPlan } from './fault-plan.js';
import { forgetfulFaults, networkFaults, type Fault, type FaultKind, type Timed } from './fault.js';
import { drawIndex, seededRandom } from './random.js';
import type { Schedule } from './schedule.js';
import type { PlanOptions, System } from './system.js';

/** What {@link drawSchedule} passes to the function that generates the operations. */
export interface OperationDraw {
  readonly random: Random;
  readonly nodes: readonly NodeId[];
  /** Scales a count of operations for 30 s to the length of this schedule. */
  readonly scaled: (count: number) => number;
  /** Draws a time for an operation. Times come in bursts, half of which coincide with the start of a fault. */
  readonly moment: () => number;
}

/** Generates the schedule of a seed. The nodes, network, disks and mix of faults all vary with the seed. */
export function drawSchedule<O>(
  { name, survives }: Pick<System<O>, 'name' | 'survives'>,
  seed: number,
  { nodes: count = 3 + (seed % 3), faults: kinds = survives, forMs = 30_000 }: PlanOptions,
  limits: Readonly<Record<string, number>>,
  drawOperations: (draw: OperationDraw) => Timed<O>[],
): Schedule<O> {
  const random = seededRandom(seed, 'schedule');
  const nodes = nodesUpTo(count);
  const drawn = [
    ...drawFaults(random, { nodes, kinds: kinds.filter((kind) => kind !== 'swapped-disk'), forMs }),
    ...drawSwaps(seed, { nodes, kinds, forMs }),
  ];
  const faults = [...drawn, ...drawMissing(seed, { nodes, kinds, forMs }, drawn)].sort((a, b) => a.at - b.at);
  const operationRandom = seededRandom(seed, 'operations');
  const moment = burstsAround(operationRandom, faults, forMs);
  const operations = drawOperations({ random: operationRandom, nodes, scaled: scaledTo(forMs), moment });
  return {
    system: name,
    seed,
    nodes,
    network: { delayMs: random() < 1 / 3 ? [5, 60] : [0.2, 2] },
    disk: { writeMs: random() < 1 / 4 ? [5, 40] : [0.2, 2] },
    limits,
    forMs,
    faults,
    operations: operations.sort((a, b) => a.at - b.at),
  };
}

/** Adds partitions until the faults of the network alone reach the minimum. A fault of a node that is down does nothing. */
export function withEnoughFaults<O>(schedule: Schedule<O>): Schedule<O> {
  const { seed, nodes, forMs, faults } = schedule;
  const partition = Math.max(0, least.faults - faults.filter((fault) => !('node' in fault)).length);
  const more = faultPlan(seededRandom(seed, 'partitions'), { nodes, forMs, counts: { partition } });
  return { ...schedule, faults: [...faults, ...more].sort((a, b) => a.at - b.at) };
}

/** `S1` to `S<count>`. */
export function nodesUpTo(count: number): NodeId[] {
  return Array.from({ length: count }, (_, i) => `S${i + 1}`);
}

interface FaultDraw {
  readonly nodes: readonly NodeId[];
  readonly kinds: readonly FaultKind[];
  readonly forMs: number;
}

/**
 * About half of the kinds, so that no fault hides behind another (Groce and others, *Swarm Testing*, 2012). Eight are of
 * kinds that can happen at any time; the others may find that they must not.
 */
function drawFaults(random: Random, { nodes, kinds, forMs }: FaultDraw): Timed<Fault>[] {
  const swarm = kinds.filter(() => random() < 0.5);
  const chosen = swarm.length > 0 ? swarm : kinds;
  const anyTime = chosen.filter((kind) => !forgetfulFaults.includes(kind));
  const free = anyTime.length > 0 ? anyTime : kinds.filter((kind) => !forgetfulFaults.includes(kind));
  const allowed = faultPlan(random, { nodes, forMs, counts: drawCounts(random, free, scaledTo(forMs)(8)) });
  const more = faultPlan(random, {
    nodes,
    forMs,
    counts: drawCounts(random, chosen, scaledTo(forMs)(drawIndex(random, 17))),
  });
  return [...allowed, ...more].sort((a, b) => a.at - b.at);
}

/** Up to six in two seeds of three. They have a stream of their own, because many of them find no backup or former disk. */
function drawSwaps(seed: number, { nodes, kinds, forMs }: FaultDraw): Timed<Fault>[] {
  const random = seededRandom(seed, 'swapped disks');
  if (!kinds.includes('swapped-disk') || (random() < 1 / 3 && kinds.length > 1)) return [];
  return faultPlan(random, { nodes, forMs, counts: { 'swapped-disk': scaledTo(forMs)(1 + drawIndex(random, 6)) } });
}

/**
 * Adds network faults until the schedule has the required minimum, since faults on a node that is down do not happen.
 * It uses its own random stream, so that the other draws are unaffected.
 */
function drawMissing(seed: number, { nodes, kinds, forMs }: FaultDraw, drawn: readonly Timed<Fault>[]): Timed<Fault>[] {
  const random = seededRandom(seed, 'missing faults');
  const missing = Math.max(0, scaledTo(forMs)(least.faults) - certainFaults(drawn).length);
  const able = networkFaults.filter((kind) => kinds.includes(kind));
  return faultPlan(random, { nodes, forMs, counts: drawCounts(random, able, missing) });
}

/** Longer schedules have more of everything. */
function scaledTo(forMs: number): (count: number) => number {
  return (count) => Math.ceil((count * forMs) / 30_000);
}

function burstsAround(random: Random, faults: readonly Timed<Fault>[], forMs: number): () => number {
  const bursts = Array.from({ length: scaledTo(forMs)(20) }, () => random() * forMs);
  const begins = faults.map(({ at }) => at);
  const centres = [
    ...bursts,
    ...Array.from({ length: bursts.length }, (_, i) => begins[i % begins.length] ?? random() * forMs),
  ];
  return () => {
    const centre = centres[drawIndex(random, centres.length)]!;
    return Math.min(Math.max(0, centre + (random() * 300 - 50)), forMs);
  };
}

/** Faults during which their node may be down. */
const downingFaults: readonly FaultKind[] = [...forgetfulFaults, 'crash', 'crash-point', 'torn-tail', 'full-disk'];

/** The faults that are certain to start: they need no permission, and no other fault can have taken their node down. */
export function certainFaults(faults: readonly Timed<Fault>[]): Timed<Fault>[] {
  const downing = faults.filter(({ kind }) => downingFaults.includes(kind));
  return faults
    .filter(({ kind }) => !forgetfulFaults.includes(kind))
    .filter((fault) => !downing.some((other) => other !== fault && mayPrevent(other, fault)));
}

/** A node whose disk forgot may be refused for good. */
function mayPrevent(downing: Timed<Fault>, { at, ...fault }: Timed<Fault>): boolean {
  if (!('node' in downing && 'node' in fault && downing.node === fault.node) || downing.at > at) return false;
  return forgetfulFaults.includes(downing.kind) || ('forMs' in downing && at <= downing.at + downing.forMs);
}
