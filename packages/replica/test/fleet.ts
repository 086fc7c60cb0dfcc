// Identical instances on simulated time, for directed tests.
import type { MultiRecord } from '@synod/paxos/multi';
import { nodesUpTo } from '@synod/simulator';
import { Fleet, type FleetOptions } from '../src/simulation/fleet.js';
import { History } from '../src/simulation/history.js';

export const instance = { voters: 3, removeAfterMs: 10_000, found: true };

/** Seven nodes, of which the first `count` start. */
export function setUp(count: number, options: Partial<FleetOptions<string>> = {}) {
  const history = new History((problem) => simulation.violation(problem));
  const events: { node: string; kind: string; message: string }[] = [];
  const fleet: Fleet<string, number> = new Fleet({
    seed: 1,
    nodes: nodesUpTo(7),
    network: { delayMs: [1, 1], detectionMs: [1, 3] },
    machine: (...process) => history.machine(...process),
    instance: () => instance,
    discover: () => fleet.running.map((node) => fleet.addresses.get(node)!),
    count() {},
    onEvent: (node, kind, message) => events.push({ node, kind, message }),
    ...options,
  });
  const { simulation } = fleet.cluster;
  const status = (node: string) => fleet.cluster.replica(node)?.status();
  const until = (holds: () => unknown, within = 10_000) => simulation.runUntil(() => Boolean(holds()), { within });
  const ready = (nodes = fleet.running) => until(() => nodes.every((node) => status(node)?.ready));
  const submit = (node: string, word: string) => {
    history.submit(fleet.cluster.replica(node)!, word, undefined);
    until(() => history.stateOf(node).includes(word));
  };
  const lose = (node: string) => {
    simulation.crash(node);
    simulation.loseDisk(node);
  };
  const run = (ms: number) => simulation.run({ for: ms });
  const ids = () => fleet.members.map(({ id }) => id);
  const pledgeOf = (node: string): MultiRecord<'pledge'> | undefined => fleet.cluster.stored(node, 'pledge');
  const logged = (kind: string) => events.filter((event) => event.kind === kind);
  const stop = (node: string) => {
    fleet.stop(node);
    until(() => !simulation.isUp(node));
  };
  for (const node of nodesUpTo(count)) fleet.start(node);
  return { fleet, simulation, history, status, until, ready, submit, lose, run, ids, pledgeOf, logged, stop };
}
