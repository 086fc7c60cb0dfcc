// These tests check what a change of layout sends, and how long it keeps the keys sealed. All times are simulated.
import { expect, test } from '@jest/globals';
import { nodesUpTo, Simulation } from '@synod/simulator';
import { registerMachine } from '../machine.js';
import type { RegisterMessage } from '../messages.js';
import type { RegisterCommand, RegisterProtocol, RegisterResult } from '../protocol.js';
import { changeLayout, latestLayout } from './change-layout.js';
import { patternsIn } from './layout.js';

const nodes = nodesUpTo(6);
const roundTripMs = 30;

interface Setting {
  readonly from: readonly string[];
  readonly to: readonly string[];
  readonly sizes: readonly number[];
  readonly mbit: number;
}

function placement(replicas: readonly string[]) {
  const registers = [
    { key: 'k*', writer: 'any', replicas },
    { key: 'other', writer: 'any', replicas: nodes },
  ];
  return { nodes: nodes.map((id) => ({ id, address: id })), registers, tokens: [] };
}

function valueBytesOf(message: RegisterMessage): number {
  return message.type === 'page' ? message.cells.reduce((sum, { cell }) => sum + (cell.value?.length ?? 0), 0) : 0;
}

/** A cell costs 40 bytes besides its value. Only pages are slow, so that the set-up is quick. */
function bytesOf(message: RegisterMessage): number {
  if (message.type !== 'page') return 100;
  return 100 + 40 * (message.cells.length + (message.omitted?.length ?? 0)) + valueBytesOf(message);
}

/** Moves values of these sizes. Every node also holds one unrelated cell. */
function move({ from, to, sizes, mbit }: Setting) {
  const first = { ...placement(from), fingerprints: ['first'] };
  const received = Object.fromEntries(nodes.map((node) => [node, 0]));
  const options = { members: nodes, replicaSetOf: patternsIn(first), replicaSets: first.registers, layouts: { first } };
  const simulation = new Simulation<RegisterProtocol>({
    seed: 1,
    nodes,
    network: { delayMs: [roundTripMs / 2, roundTripMs / 2] },
    transitMs: (message) => bytesOf(message) / (125 * mbit),
    definition: (self, random) => registerMachine({ ...options, self, random }),
    observer: (node) => ({
      stepped(input) {
        if (input.kind === 'deliver') received[node]! += valueBytesOf(input.message);
      },
    }),
  });
  const ask = (node: string, commands: readonly RegisterCommand[]): RegisterResult[] => {
    const results: RegisterResult[] = [];
    for (const command of commands) simulation.invoke(node, command, (result) => results.push(result));
    simulation.runUntil(() => results.length === commands.length, { within: 60_000 });
    return results;
  };
  simulation.start();
  simulation.run({ for: 2_000 });
  const value = Buffer.alloc(Math.max(...sizes));
  const writes = sizes.map((size, i) => ({ type: 'write', key: `k${i}`, value: value.subarray(0, size) }) as const);
  ask('S1', [...writes, { type: 'write', key: 'other', value: Buffer.from('unrelated') }]);
  simulation.run({ for: 2_000 });

  const target = { ...placement(to), fingerprint: 'next' };
  const polls = (function* () {
    return yield* changeLayout(yield* latestLayout(first, target), target, 'next');
  })();
  let sealedAt: number | undefined;
  let openAt: number | undefined;
  for (let step = polls.next([]); !step.done;) {
    const { nodes: asked, request, problem } = step.value;
    if (problem) simulation.run({ for: 20 });
    const results = asked.flatMap(({ id }) => ask(id, [{ type: 'layout', ...request }]));
    const reports = results.flatMap((result) => (result.type === 'layout' ? result.report : []));
    if (reports.some(({ layout }) => layout.previous)) sealedAt ??= simulation.now;
    else if (sealedAt !== undefined) openAt ??= simulation.now;
    step = polls.next(reports);
  }
  expect(ask(to.at(-1)!, [{ type: 'status' }])).toMatchObject([{ status: { cells: sizes.length + 1 } }]);
  return { sealedMs: openAt! - sealedAt!, received };
}

test('the replicas that stay are sent none of the long values that they hold', () => {
  const sizes = Array.from({ length: 10 }, () => 1_000_000);
  const { sealedMs, received } = move({ from: nodes.slice(0, 3), to: nodes.slice(0, 4), sizes, mbit: 20 });
  expect([received['S1'], received['S2'], received['S3']]).toEqual([0, 0, 0]);
  expect(sealedMs).toBeLessThan(1_000);
});

// The figure is for how many milliseconds release 0.12.0 seals the keys, which sends every page whole.
test.each<[string, number, Setting]>([
  [
    'from one replica to three, with long values on a fast link',
    5_185,
    { from: ['S1'], to: nodes.slice(0, 3), sizes: Array.from({ length: 4_000 }, () => 10_000), mbit: 1_000 },
  ],
  [
    'to three other replicas, with few long values on a slow link',
    2_654,
    {
      from: nodes.slice(0, 3),
      to: nodes.slice(3),
      sizes: Array.from({ length: 20_000 }, (_, i) => (i % 100 === 0 ? 300 : 200)),
      mbit: 20,
    },
  ],
])('comparing costs a move %s at most a tenth more time', (_, wholeMs, setting) => {
  expect(move(setting).sealedMs).toBeLessThan(1.1 * wholeMs);
});
