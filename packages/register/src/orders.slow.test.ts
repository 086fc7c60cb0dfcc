// Every order of messages within small bounds, and random orders within large ones. docs/internals/testing.md says what the
// bounds leave out, and test/order-model.ts what is checked.
import { beforeAll, describe, expect, test } from '@jest/globals';
import {
  ExhaustiveSearch,
  type Budget,
  type SearchReport,
} from '../../simulator/test/order-search/exhaustive-search.js';
import type { Client } from '../../simulator/test/order-search/model.js';
import { randomWalks } from '../../simulator/test/order-search/random-walk.js';
import { StateGraph } from '../../simulator/test/order-search/state-graph.js';
import { clientAt, operatorAt, registerModel, type RegisterModel } from '../test/order-model.js';
import { oneCrash, open, search, singleWriter } from '../test/searches.js';
import { registerMachine } from './machine.js';
import type { RegisterProtocol } from './protocol.js';

const longestMs = 1_800_000;
const readingWriter = [clientAt('S1', 'write a', 'read', 'delete', 'read'), clientAt('S2', 'read')];
const twoWriters = [clientAt('S1', 'write a'), clientAt('S2', 'read', 'read'), clientAt('S3', 'write b')];
const queuedCalls = [
  clientAt('S1', 'write a'),
  clientAt('S1', 'write b'),
  clientAt('S2', 'read'),
  clientAt('S2', 'read'),
];

describe('every order of messages keeps a register linearizable', () => {
  const searches: [string, string, Client<RegisterProtocol>[], Budget, string][] = [
    ['a writer that reads, deletes and crashes', 'S1', readingWriter, oneCrash, 'nothing a deleted'],
    ['calls that wait for each other (large)', 'S1', queuedCalls, oneCrash, 'nothing a b'],
    ['two crashes (large)', 'S1', singleWriter, { ...oneCrash, crash: 2 }, 'nothing a b'],
    ['two writers (large)', 'any', twoWriters, oneCrash, 'nothing a b'],
  ];

  test.each(searches)(
    'with %s',
    (name, writer, clients, budget, seen) => expect(search(name, writer, clients, budget)).toContain(seen),
    longestMs,
  );
});

describe('the exhaustive search', () => {
  const clients = [clientAt('S1', 'write a'), clientAt('S2', 'read')];
  const original = registerModel(registerMachine, 'S1', clients);
  const graph = new StateGraph(registerModel(open.registerMachine, 'S1', clients));
  const options = { original, budget: { ...oneCrash, crash: 0 }, mostStates: 100_000 };
  let plain: SearchReport<unknown>;

  beforeAll(() => {
    const reductions = { sendsAtOnce: false, dropsSubsets: false };
    plain = new ExhaustiveSearch(graph, { ...options, reductions }).run();
  });

  test.each([
    { sendsAtOnce: true, dropsSubsets: false },
    { sendsAtOnce: false, dropsSubsets: true },
    { sendsAtOnce: true, dropsSubsets: true },
  ])('reaches the same states of the servers with the reductions %j as with none', (reductions) => {
    const reduced = new ExhaustiveSearch(graph, { ...options, reductions }).run();
    expect([...reduced.situations].sort()).toEqual([...plain.situations].sort());
    expect(reduced.states).toBeLessThan(plain.states);
  });

  test('fails if it does not finish', () => {
    const search = new ExhaustiveSearch(graph, { ...options, mostStates: 10 });
    expect(() => search.run()).toThrow('does not finish within 10 states');
  });

  /** A false guarantee, for which there is a counterexample. */
  function neverWritten(model: RegisterModel): RegisterModel {
    const judge: RegisterModel['judge'] = (history, event) => {
      if (event.kind === 'answer' && event.result.type === 'written') throw new Error('a write succeeds');
      return model.judge(history, event);
    };
    return { ...model, judge };
  }

  test('prints a counterexample as numbered steps, without those that it does not need', () => {
    const failing = new StateGraph(neverWritten(graph.model));
    const search = new ExhaustiveSearch(failing, { ...options, original: neverWritten(original) });
    const lines = [
      'a write succeeds',
      'after these 5 steps:',
      '  1. S1 is asked to write a',
      '  2. S2 gets read #1 from S1',
      '  3. S1 gets value #1 (nothing) from S2',
      '  4. S2 gets write #2 (a) from S1',
      '  5. S1 gets ack #2 from S2',
    ];
    expect(() => search.run()).toThrow(new Error(lines.join('\n')));
  });

  test('says so if fresh machines do not confirm a counterexample', () => {
    const search = new ExhaustiveSearch(new StateGraph(neverWritten(graph.model)), options);
    expect(() => search.run()).toThrow('fresh machines do not confirm this failure: a write succeeds');
  });
});

describe('random orders of messages, timers, crashes and broken links keep a register linearizable', () => {
  test.each([
    ['with one writer', 'S1', 50],
    ['with three writers', 'any', 50],
    ['with one writer (large)', 'S1', 3_000],
    ['with three writers (large)', 'any', 3_000],
  ])(
    '%s',
    (_, writer, seeds) => {
      const servers = ['S1', 'S2', 'S3'];
      const writers = servers.map((server) => (writer === 'any' ? server : writer));
      const writes = (client: number) => Array.from({ length: 8 }, (_, i) => `write ${client}.${i}`);
      const reads = Array.from({ length: 16 }, () => 'read');
      const clients = [
        ...writers.map((server, client) => clientAt(server, ...writes(client))),
        ...servers.map((server) => clientAt(server, ...reads)),
      ];
      const model = { ...registerModel(registerMachine, writer, clients), startsLinked: true };
      const histories = randomWalks(model, { seeds, steps: 400 });
      expect(Math.max(...histories.map(({ versions }) => versions.length))).toBeGreaterThan(10);
    },
    longestMs,
  );
});

describe.each([3, 5])('random orders keep the relations of %i replicas through deletes and a new disk', (count) => {
  const servers = Array.from({ length: count }, (_, i) => `S${i + 1}`);
  // The calls end early, so that no later write heals what the new disk has missed. That disk's server only reads.
  const clients = [
    clientAt('S1', 'write a', 'delete', 'write b', 'delete'),
    clientAt('S2', 'write c', 'read', 'delete'),
    ...servers.map((server) => clientAt(server, 'read', 'read', 'read')),
  ];

  test.each([
    ['in a few seeds', 120],
    ['in many seeds (large)', 1_500],
  ])(
    '%s',
    (_, seeds) => {
      const model = {
        ...registerModel(registerMachine, 'any', clients, servers),
        startsLinked: true,
        losingDisks: ['S3'],
      };
      const weights = { 'new disk': 1, call: 30, timer: 10, 'link down': 2, 'blocked kind': 3, crash: 1 };
      const histories = randomWalks(model, { seeds, steps: 130 * count, weights });
      const refilled = histories.filter(({ holdings }) => holdings.replicas.some(({ refill }) => refill === 'done'));
      expect(refilled.map(({ versions }) => versions.at(-1)!.value)).toContain('deleted');
    },
    longestMs,
  );
});

test.each([
  ['in a few seeds', 100],
  ['in many seeds (large)', 1_500],
])(
  'random orders keep the relations of five replicas if a disk is refilled during a write, %s',
  (_, seeds) => {
    const servers = ['S1', 'S2', 'S3', 'S4', 'S5'];
    const clients = [{ ...clientAt('S1', 'write a', 'write b'), name: 'writer' }, clientAt('S4', 'read', 'read')];
    const model: RegisterModel = {
      ...registerModel(registerMachine, 'S1', clients, servers),
      startsLinked: true,
      losingDisks: ['S2'],
      // Only the writer and S2 hold the second write when S2 loses its disk.
      opening(script) {
        script.call('S1', 'writer');
        script.settle(...servers);
        script.call('S1', 'writer');
        script.settle('S1', 'S2');
        script.loseAll();
        script.loseDisk('S2');
      },
    };
    const weights = { call: 2, timer: 12, loss: 3, 'old message': 0, 'link down': 0, 'blocked kind': 1, crash: 0 };
    const histories = randomWalks(model, { seeds, steps: 300, weights, blockedKind: 'write' });
    const refilled = histories.filter(({ holdings }) => holdings.replicas.some(({ refill }) => refill === 'done'));
    expect(refilled.map(({ versions }) => versions.at(-1)!.value)).toContain('b');
  },
  longestMs,
);

describe.each([
  ['a refill', []],
  ['a replacement', [operatorAt('S1', 'S3')]],
])('random orders let a new disk take no reply to its predecessor after %s', (_, operators) => {
  const servers = ['S1', 'S2', 'S3'];
  const writes = (server: string) => Array.from({ length: 12 }, (_, i) => `write ${server}.${i}`);
  const reads = Array.from({ length: 24 }, () => 'read');
  const clients = [
    ...operators,
    clientAt('S1', ...writes('S1')),
    { ...clientAt('S3', ...writes('S3')), name: 'writer' },
    { ...clientAt('S3', ...reads), name: 'reader' },
  ];
  const model: RegisterModel = {
    ...registerModel(registerMachine, 'any', clients),
    startsLinked: true,
    losingDisks: ['S3'],
    // S3 misses the writes of S1, so its own cell cannot make up for an old reply.
    isLost: ({ from, server, message }) => from === 'S1' && server === 'S3' && message.type === 'write',
    // The lost disk leaves replies with the request numbers that the new one will use.
    opening(script) {
      for (let calls = 0; calls < 6; calls++) {
        script.call('S3', 'writer');
        script.call('S3', 'reader');
        script.settle(...servers);
      }
      script.loseDisk('S3');
    },
  };
  const steady = { 'link up': 0, 'link down': 0, 'old message': 0, crash: 0, timer: 10, loss: 5, isolation: 3 };
  const weights = { ...steady, call: 6, 'message to a former disk': 60 };

  test.each([
    ['in a few seeds', 100],
    ['in many seeds (large)', 1_500],
  ])(
    '%s',
    (_, seeds) => {
      const histories = randomWalks(model, { seeds, steps: 400, weights, replays: ['value', 'ack'] });
      // Only the new disk makes this write.
      expect(histories.flatMap(({ versions }) => versions.map(({ value }) => value))).toContain('S3.11');
    },
    longestMs,
  );
});
