import type { NodeId } from '@synod/kernel';
import {
  drawIndex,
  drawSchedule,
  seededRandom,
  faultKinds,
  type Fault,
  type OperationDraw,
  type PlanOptions,
  type RunningSystem,
  type Schedule,
  type System,
  type Timed,
} from '@synod/simulator';
import { withSlowLinks, type DrawLarge } from '@synod/simulator/internal/slow-links';
import { numberOf } from '../layout/layout.js';
import { liveKeys, nameInKey, registerKeys, registerRecordCodec } from '../replica/records.js';
import type { RegisterMessage } from '../messages.js';
import { subjectOf } from '../subject.js';
import { sparePlace } from './place.js';
import { registerAnswers, registerCeilings } from './answers.js';
import { allowFault } from './disk-faults.js';
import { RegisterCluster } from './register-cluster.js';
import { fullSetsOf, shapeOf } from './shapes.js';
import { largeKeys, prefixOf, unpadded } from './traffic.js';

/** One scheduled action of a run: a client's request to a node, or a command of the operator. */
export type RegisterOperation = Access | Consult | Replace | Apply;

interface Access {
  readonly type: 'read' | 'write' | 'delete';
  readonly key: string;
  readonly node: NodeId;
  /** The size to which a written value is padded. */
  readonly bytes?: number;
}

/** A read by a client that asks the replicas directly, beginning with `node` if that is one of them. */
interface Consult {
  readonly type: 'consult';
  readonly key: string;
  readonly node: NodeId;
  /** The pause between the requests to two replicas, in virtual ms. */
  readonly pauseMs: number;
}

/**
 * The operator gives `node` a new disk, and sends the command first to `by`. `former` says whether the old disk is
 * destroyed, or may run again.
 */
interface Replace {
  readonly type: 'replace';
  readonly node: NodeId;
  readonly by: NodeId;
  readonly former: 'gone' | 'back';
}

/** An operator changes the layout to the one that `variant` selects. The command is killed after `forMs`. */
interface Apply {
  readonly type: 'apply';
  /** A node that the layout must list. */
  readonly node: NodeId;
  readonly variant: number;
  readonly forMs: number;
}

/** The number of client operations in a run of 30 virtual seconds. */
const operations = 400;
/** The chance that an operation starts together with the previous one, if that one's node holds the key. */
const togetherShare = 0.4;
/**
 * The share of reads that ask the replicas directly, and the longest pause between two of their requests, in virtual
 * ms.
 */
const consultingShare = 0.4;
const longestPauseMs = 100;
/** The most `replace` operations in the schedule of a run of 30 virtual seconds. */
const replacements = 3;
/** How often the history is checked during the run, in virtual ms. */
const judgeMs = 5000;
/** About the largest burst of writes on slow links. */
const burstBytes = 4_000_000;

/**
 * The simulation of registers with one writer and with many. Every run checks that:
 *
 * - each register is linearizable, and its tags never decrease;
 * - no node replies with an older cell than it has acknowledged, with the exceptions of `InvariantChecker`;
 * - a call fails only if a fault or the operator explains it;
 * - a large value crosses a slow link only once for each request, if there is no fault (see `SlowLinks`);
 * - after the faults have ended, the nodes become ready, and each kind of call succeeds, if enough disks are left.
 */
export const registerSystem: System<RegisterOperation> = {
  name: 'register',
  operations: ['read', 'write', 'delete', 'consult', 'replace', 'apply'] satisfies RegisterOperation['type'][],
  // The fault `lost-write` is left out, because no node can detect it.
  survives: faultKinds.filter((kind) => kind !== 'lost-write'),
  messages: [
    'read',
    'value',
    'write',
    'ack',
    'introduce',
    'acquainted',
    'copy',
    'page',
    'configuration',
  ] satisfies RegisterMessage['type'][],
  answers: registerAnswers,
  ceilings: registerCeilings,
  subjectOf: (message) => subjectOf(message as RegisterMessage),
  plan(seed, options = {}) {
    const limits = { ...(seed % 5 === 0 && { pageCells: 1 }), ...(seed % 4 === 0 && { stages: 4 }) };
    const schedule = drawSchedule(registerSystem, seed, options, limits, (draw) => drawOperations(seed, draw));
    const planned = {
      ...schedule,
      operations: withLayouts(schedule, withQuorumReads(schedule)),
      faults: withSpares(schedule, options),
    };
    return withSlowLinks(planned, options, largeAccessesOf(schedule), burstBytes);
  },
  start({ seed, nodes, network, disk, limits, forMs, operations, faults }, probe): RunningSystem<RegisterOperation> {
    const cluster = new RegisterCluster({
      seed,
      nodes,
      spares: nodes.filter((node) => hasSpare(operations, node)),
      changesLayout: operations.some(({ type }) => type === 'apply'),
      shape: shapeOf(seed, nodes),
      stages: limits['stages'],
      network,
      disk,
      limits,
      probe,
      faults,
    });
    const { simulation, history, answers } = cluster;
    for (let ms = judgeMs; ms < forMs; ms += judgeMs) simulation.after(ms, () => history.check());
    return {
      simulation,
      answers,
      allows: (fault) => allowFault(fault, cluster),
      operate: (operation) => {
        if (operation.type === 'apply') return cluster.apply(operation.node, operation.variant, operation.forMs);
        const { node } = operation;
        if (operation.type === 'replace') {
          if (cluster.mustLast(node)) return false;
          return cluster.replace(node, operation.former, [operation.by, ...nodes]);
        }
        if (operation.type === 'write') {
          const { key, bytes } = operation;
          return cluster.write(cluster.writerOf(prefixOf(key), node), key, undefined, bytes);
        }
        if (operation.type === 'consult') return cluster.consult(node, operation.key, operation.pauseMs);
        return cluster[operation.type](node, operation.key);
      },
      settle: () => cluster.settle(nodeToAbandon(seed, nodes)),
      describe: (node) => describe(simulation.durable(cluster.placeOf(node))),
    };
  },
};

/** In every second run or so, draws a node to be stopped permanently after the faults have ended. */
function nodeToAbandon(seed: number, nodes: readonly NodeId[]): NodeId | undefined {
  const random = seededRandom(seed, 'abandoned');
  return random() < 0.5 ? nodes[drawIndex(random, nodes.length)] : undefined;
}

function drawOperations(seed: number, { random, nodes, scaled, moment }: OperationDraw): Timed<RegisterOperation>[] {
  const registers = [...fullSetsOf(shapeOf(seed, nodes), nodes)];
  const deleted = new Set<string>();
  let before: Timed<Access> | undefined;
  const asked = Array.from({ length: scaled(operations) }, (): Timed<Access> => {
    const [key, { writer, replicas }] = registers[drawIndex(random, registers.length)]!;
    // Some operations reuse the node and the time of the previous one, so that their requests are batched into one
    // message.
    const joined = before && random() < togetherShare && replicas.includes(before.node) ? before : undefined;
    const any = joined?.node ?? replicas[drawIndex(random, replicas.length)]!;
    const at = joined?.at ?? moment();
    const reads = random() < 0.5;
    const node = reads || writer === 'any' ? any : writer;
    const deletes = !reads && random() < 0.05 && !deleted.has(node + key);
    if (deletes) deleted.add(node + key);
    const type = reads ? 'read' : deletes ? 'delete' : 'write';
    return (before = { at, type, key, node });
  });
  const replaced = Array.from({ length: drawIndex(random, scaled(replacements) + 1) }, (): Timed<RegisterOperation> => {
    const node = nodes[drawIndex(random, nodes.length)]!;
    const others = nodes.filter((other) => other !== node);
    const by = others[drawIndex(random, others.length)]!;
    return { at: moment(), type: 'replace', node, by, former: random() < 0.5 ? 'gone' : 'back' };
  });
  return [...asked, ...replaced];
}

/** Returns a function that draws a large write, and two reads of its key that may overlap with it and each other. */
function largeAccessesOf({ seed, nodes }: Schedule<RegisterOperation>): DrawLarge<RegisterOperation> {
  const sets = fullSetsOf(shapeOf(seed, nodes), nodes);
  return ({ at, bytes }, random) => {
    const key = largeKeys[drawIndex(random, largeKeys.length)]!;
    const { writer, replicas } = sets.get(prefixOf(key))!;
    const anyReplica = (): NodeId => replicas[drawIndex(random, replicas.length)]!;
    return [
      { at, type: 'write', key, node: writer === 'any' ? anyReplica() : writer, bytes },
      { at: at + random() * 1_000, type: 'read', key, node: anyReplica() },
      { at: at + random() * 6_000, type: 'read', key, node: anyReplica() },
    ];
  };
}

/** Turns some reads into direct reads from the replicas, half of them with pauses between their requests. */
function withQuorumReads({ seed, operations }: Schedule<RegisterOperation>): Timed<RegisterOperation>[] {
  const random = seededRandom(seed, 'consultations');
  return operations.map((operation) => {
    if (operation.type !== 'read' || random() >= consultingShare) return operation;
    return { ...operation, type: 'consult', pauseMs: random() < 0.5 ? 0 : random() * longestPauseMs };
  });
}

/** Every second run changes its layout. Some commands race, and some are killed early. */
function withLayouts(
  { seed, nodes, forMs }: Schedule<RegisterOperation>,
  operations: Timed<RegisterOperation>[],
): Timed<RegisterOperation>[] {
  const random = seededRandom(seed, 'layouts');
  if (seed % 2 === 1) return operations;
  let at = 0;
  const changes = Array.from({ length: 2 + drawIndex(random, 7) }, (_, i): Timed<Apply> => {
    at = i > 0 && random() < 0.3 ? at + random() * 30 : random() * (forMs - 300);
    const lastsMs = random() < 0.4 ? random() * 1500 : 8000;
    return {
      at,
      type: 'apply',
      node: nodes[drawIndex(random, nodes.length)]!,
      variant: drawIndex(random, 2 ** 30),
      forMs: lastsMs,
    };
  });
  return [...operations, ...changes].sort((a, b) => a.at - b.at);
}

function hasSpare(operations: readonly RegisterOperation[], node: NodeId): boolean {
  return operations.some((one) => one.type === 'replace' && one.node === node && one.former === 'back');
}

/**
 * Extends the faults to the spare places, at which replacement disks run:
 *
 * - A partition puts each spare place on a random side. A `majority` or `ring` fault may name it in place of its node.
 * - A fault of a node that has been replaced usually hits the new disk.
 * - Some replacements get an extra partition, with the former disk on one side and the new disk on the other.
 */
function withSpares(
  { seed, nodes, faults, operations }: Schedule<RegisterOperation>,
  { faults: kinds = registerSystem.survives }: PlanOptions,
): Timed<Fault>[] {
  const random = seededRandom(seed, 'spares');
  const moves = operations.filter(
    (operation): operation is Timed<Replace> => operation.type === 'replace' && operation.former === 'back',
  );
  const spares = nodes.filter((node) => hasSpare(operations, node));
  const swap = (node: NodeId): NodeId => (spares.includes(node) && random() < 0.5 ? sparePlace(node) : node);
  const drawn = faults.map((fault): Timed<Fault> => {
    if (fault.kind === 'majority' || fault.kind === 'ring') return { ...fault, nodes: fault.nodes.map(swap) };
    if ('node' in fault) {
      const isReplaced = moves.some(({ at, node }) => node === fault.node && at < fault.at);
      return isReplaced && random() < 0.75 ? { ...fault, node: sparePlace(fault.node) } : fault;
    }
    if (fault.kind !== 'partition') return fault;
    const groups = fault.groups.map((group) => [...group]);
    for (const node of spares) groups[drawIndex(random, groups.length)]!.push(sparePlace(node));
    return { ...fault, groups };
  });
  const cuts = moves.flatMap(({ at, node, by }): Timed<Fault>[] => {
    if (random() < 0.5 || !kinds.includes('partition')) return [];
    const former = nodes.filter((other) => other === node || (other !== by && random() < 0.4));
    const rest = nodes.filter((other) => !former.includes(other));
    const began = Math.max(0, at - random() * 50);
    const forMs = random() * 6000;
    return [{ at: began, kind: 'partition', forMs, groups: [former, [...rest, ...spares.map(sparePlace)]] }];
  });
  return [...drawn, ...cuts].sort((a, b) => a.at - b.at);
}

/** Describes a node's disk in lines of text: its cells, its state unless it is a member, and its layout. */
function describe(disk: ReadonlyMap<string, Uint8Array>): string[] {
  const lines: string[] = [];
  const records = [...disk].filter(([key]) => key >= liveKeys.from && key < liveKeys.to);
  for (const [key, bytes] of records.sort(([a], [b]) => (a < b ? -1 : 1))) {
    const record = registerRecordCodec.decode(key, bytes);
    if (record.kind === 'cell') {
      const { counter, writer, value } = record;
      lines.push(
        `${nameInKey(key)} = ${value ? unpadded(value).toString('latin1') : 'deleted'} (${counter} ${writer})`,
      );
    } else if (key === registerKeys.node && record.kind === 'node' && record.standing !== 'member')
      lines.push(record.standing === 'waiting' ? 'waits to be accepted' : 'copies what it must hold');
    const layout = record.kind === 'node' && record.layouts?.layout;
    if (layout) lines.push(`layout ${numberOf(layout)}${layout.previous ? ', sealed' : ''}`);
  }
  return lines;
}
