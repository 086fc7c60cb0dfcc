// What the free operator does in one run, as JSON data. After each step the simulation runs for a number of events, so that the
// next step can fall between any two of them. `../disk-search/files.ts` explains the names of the files.
import type { NodeId, Random } from '@synod/kernel';
import { drawFrom, drawIndex, seededRandom, type Range } from '@synod/simulator';
import { fileOf } from '../disk-search/files.js';
import { membersOf } from '../disk-search/stored-disk.js';

/** The requests of `synod cluster apply` before which it may stall. */
export type Phase = 'prepare' | 'accept' | 'seal' | 'open';

export type Action =
  /** Each of these nodes restarts on an empty disk. */
  | { readonly kind: 'lose disks'; readonly nodes: readonly NodeId[] }
  /** The node restarts with `--replacement`, on a new directory or on one that has not recovered, and `by` is asked to admit it. */
  | { readonly kind: 'replace'; readonly node: NodeId; readonly by: NodeId; readonly keepsDirectory: boolean }
  | { readonly kind: 'apply'; readonly file: string; readonly unreached?: NodeId; readonly stallsBefore?: Phase }
  /** All stalled commands go on. */
  | { readonly kind: 'resume' }
  | { readonly kind: 'crash' | 'slow disk'; readonly node: NodeId }
  | { readonly kind: 'cut'; readonly from: NodeId; readonly to: NodeId }
  /** Crashed nodes start, and all links and disks work again. */
  | { readonly kind: 'repair' }
  | { readonly kind: 'read' | 'write'; readonly node: NodeId; readonly key: string };

export type Step = Action & {
  /** The step is left out if it would leave more nodes without their data. */
  readonly mostLostDisks: number;
  readonly thenEvents: number;
};

export interface Plan {
  /** The simulation draws its random numbers from this seed. */
  readonly seed: number;
  readonly firstFile: string;
  /** Whether messages, writes and handshakes take equally long and vary widely, so that they end in any order. */
  readonly isErratic: boolean;
  readonly steps: readonly Step[];
}

/** The first files, each with those that the operator may apply to it. */
const filesAfter: Readonly<Record<string, readonly string[]>> = {
  ABC: ['BCA', 'CAB', 'AB,C'],
  'ABC,D': ['ABD,C', 'BCD,A', 'ABCD'],
  'ABC/CD': ['ABC/BD', 'ABD/CD', 'ABC/BCD'],
};

/** The greatest weight of each kind of step. A seed leaves out some kinds, so that the others meet more often. */
const greatestWeights: Readonly<Record<Action['kind'], number>> = {
  'lose disks': 4,
  replace: 4,
  apply: 9,
  resume: 1,
  crash: 1,
  'slow disk': 2,
  cut: 2,
  repair: 2,
  read: 2,
  write: 2,
};

/** The chain is drawn most often, because only there can a set lose all its disks while the cluster lives on. */
const firstFiles = ['ABC', 'ABC,D', 'ABC/CD', 'ABC/CD'];
const stalls: readonly (Phase | undefined)[] = [
  undefined,
  undefined,
  'prepare',
  'accept',
  'seal',
  'seal',
  'seal',
  'open',
];
/** A recovery or a change of layout takes about 150 events. Half of the steps leave time for that, and the others interrupt it. */
const gaps: readonly Range[] = [
  [0, 10],
  [0, 40],
  [0, 150],
  [150, 250],
  [150, 250],
  [150, 250],
];

/**
 * A plan begins with steps that lose one disk at a time. Half of the plans then lose two disks of one set, and go on working on
 * those nodes. That comes last, because such a set never serves again.
 */
export function drawPlan(seed: number): Plan {
  const random = seededRandom(seed, 'operator');
  const firstFile = pick(random, firstFiles);
  const layout = fileOf(firstFile);
  const isErratic = pick(random, [false, true]);
  const losesTwo = pick(random, [false, true]);
  const kinds = drawKinds(random);
  const steps: Step[] = [];
  const add = (action: Action, mostLostDisks: number): void => {
    const thenEvents = Math.floor(drawFrom(random, pick(random, gaps)));
    steps.push({ ...action, mostLostDisks, thenEvents });
  };
  const carefulSteps = losesTwo ? 1 + drawIndex(random, 6) : 14;
  for (let i = 0; i < carefulSteps; i++) add(drawAction(random, pick(random, kinds), firstFile, membersOf(layout)), 1);
  if (losesTwo) {
    const pair = layout.registers.at(-1)!.replicas.slice(-2);
    add({ kind: 'lose disks', nodes: pair }, 2);
    for (let i = 0; i < 4; i++) add(drawAction(random, pick(random, kinds), firstFile, pair), 2);
  }
  return { seed, firstFile, isErratic, steps };
}

/** Lists each kind as often as its weight says. */
function drawKinds(random: Random): Action['kind'][] {
  const kinds: Action['kind'][] = ['lose disks', 'lose disks'];
  for (const [kind, greatest] of Object.entries(greatestWeights)) {
    const isLeftOut = random() < 0.4;
    const weight = isLeftOut ? 0 : 1 + drawIndex(random, greatest);
    for (let i = 0; i < weight; i++) kinds.push(kind as Action['kind']);
  }
  return kinds;
}

/** The action concerns one of `targets`. */
function drawAction(random: Random, kind: Action['kind'], firstFile: string, targets: readonly NodeId[]): Action {
  const layout = fileOf(firstFile);
  const node = pick(random, targets);
  const others = membersOf(layout).filter((each) => each !== node);
  const other = pick(random, others);
  switch (kind) {
    case 'lose disks':
      return { kind, nodes: [node] };
    case 'replace':
      return { kind, node, by: other, keepsDirectory: pick(random, [false, true]) };
    case 'apply': {
      const file = pick(random, filesAfter[firstFile]!);
      return { kind, file, unreached: pick(random, [undefined, node, node]), stallsBefore: pick(random, stalls) };
    }
    case 'crash':
    case 'slow disk':
      return { kind, node };
    case 'cut':
      return { kind, from: node, to: other };
    case 'resume':
    case 'repair':
      return { kind };
    case 'read':
    case 'write':
      return { kind, node, key: pick(random, layout.registers).key };
  }
}

function pick<T>(random: Random, items: readonly T[]): T {
  return items[drawIndex(random, items.length)]!;
}
