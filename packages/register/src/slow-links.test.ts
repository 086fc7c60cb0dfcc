// Links that answer, but late: what is repeated there too soon makes everything later still.
import { expect, test } from '@jest/globals';
import { nodesUpTo, Simulation, type SimulationOptions } from '@synod/simulator';
import { registerMachine } from './machine.js';
import type { RegisterMessage } from './messages.js';
import type { RegisterProtocol, RegisterResult } from './protocol.js';
import { LoneNode } from '../test/lone-node.js';

const nodes = nodesUpTo(3);
const replication = { writer: 'any', replicas: nodes };

function start(
  options: Pick<SimulationOptions<RegisterProtocol>, 'network' | 'transitMs'>,
): Simulation<RegisterProtocol> {
  const simulation = new Simulation<RegisterProtocol>({
    seed: 1,
    nodes,
    definition: (self, random) =>
      registerMachine({ self, members: nodes, replicaSetOf: () => replication, replicaSets: [replication], random }),
    ...options,
  });
  simulation.start();
  simulation.run({ for: 2_000 });
  return simulation;
}

/** 100 Mbit/s. */
const transitMs = (message: RegisterMessage): number => bytesOf(message) / 12_500;

function bytesOf(message: RegisterMessage): number {
  if (message.type !== 'write' && message.type !== 'value') return 100;
  return message.items.reduce((bytes, { cell }) => bytes + 40 + (cell?.value?.length ?? 0), 0);
}

test('a lost disk is copied, however late its pages come', () => {
  const simulation = start({ network: { delayMs: [300, 300] } });
  simulation.invoke('S2', { type: 'write', key: 'a', value: Buffer.from('x') });
  simulation.run({ for: 2_000 });
  simulation.crash('S1');
  simulation.loseDisk('S1');
  simulation.restart('S1');
  simulation.run({ for: 10_000 });
  let status: RegisterResult | undefined;
  simulation.invoke('S1', { type: 'status' }, (result) => (status = result));
  simulation.runUntil(() => status !== undefined, { within: 100 });
  expect(status).toMatchObject({ status: { standing: 'member', cells: 1 } });
});

test('a question is sent once where answers always come late', () => {
  let questions = 0;
  const transitMs = ({ type }: RegisterMessage): number => {
    if (type === 'write') questions++;
    return 0;
  };
  const simulation = start({ network: { delayMs: [300, 300] }, transitMs });
  const write = (): number => {
    questions = 0;
    let answer: RegisterResult | undefined;
    simulation.invoke('S1', { type: 'write', key: 'a', value: Buffer.from('x') }, (result) => (answer = result));
    simulation.runUntil(() => answer !== undefined, { within: 3_000 });
    expect(answer?.type).toBe('written');
    return questions;
  };
  expect(write()).toBeGreaterThan(2);
  expect([write(), write()]).toEqual([2, 2]);
});

test('that a write begins with a short question does not make its value travel twice', () => {
  let values = 0;
  const slowly = (message: RegisterMessage): number => {
    if (message.type === 'write') values++;
    return 10 * transitMs(message);
  };
  const simulation = start({ transitMs: slowly });
  const write = (): readonly [RegisterResult['type'] | undefined, number] => {
    values = 0;
    let answer: RegisterResult | undefined;
    simulation.invoke('S1', { type: 'write', key: 'a', value: Buffer.alloc(1_000_000) }, (result) => (answer = result));
    simulation.runUntil(() => answer !== undefined, { within: 3_000 });
    simulation.run({ for: 1_000 });
    return [answer?.type, values];
  };
  for (let i = 0; i < 3; i++) write();
  expect([write(), write(), write()]).toEqual(Array(3).fill(['written', 2]));
});

test('the first large value crosses each link once at 20 Mbit/s, when it is written and when it is read', () => {
  const value = Buffer.alloc(900_000);
  const copies: string[] = [];
  const slowly = (message: RegisterMessage): number => {
    if (bytesOf(message) > value.length) copies.push(message.type);
    return 5 * transitMs(message);
  };
  const simulation = start({ transitMs: slowly });
  simulation.invoke('S1', { type: 'write', key: 'a', value });
  simulation.run({ for: 2_000 });
  simulation.invoke('S1', { type: 'read', key: 'a' });
  simulation.run({ for: 2_000 });
  expect(copies).toEqual(['write', 'write', 'value', 'value']);
});

test.each(['write', 'read'] as const)(
  'values are sent once on a link that is full of them, and every %s is answered (large)',
  (type) => {
    const simulation = start({ transitMs });
    const value = Buffer.alloc(65_536);
    const keys = Array.from({ length: 60 }, (_, i) => `${i}`);
    for (const key of keys) simulation.invoke('S1', { type: 'write', key, value });
    simulation.run({ for: 2_000 });
    const answers: Partial<Record<RegisterResult['type'], number>> = {};
    const ask = (key: string): void =>
      simulation.invoke('S1', type === 'write' ? { type, key, value } : { type, key }, (result) => {
        answers[result.type] = (answers[result.type] ?? 0) + 1;
        ask(key);
      });
    for (const key of keys) ask(key);
    simulation.run({ for: 3_000 });
    // The link carries 190 of them in a second.
    expect(answers).toEqual({ [type === 'write' ? 'written' : 'value']: expect.any(Number) });
    expect(answers.written ?? answers.value).toBeGreaterThan(450);
  },
);

test('a node that has missed many large values reads them all, by and by', () => {
  const simulation = start({ transitMs });
  simulation.crash('S3');
  const left = new Set(Array.from({ length: 40 }, (_, i) => `${i}`));
  for (const key of left) {
    let isWritten = false;
    const command = { type: 'write', key, value: Buffer.alloc(1_000_000) } as const;
    simulation.invoke('S1', command, () => (isWritten = true));
    simulation.runUntil(() => isWritten, { within: 3_000 });
  }
  simulation.restart('S3');
  simulation.run({ for: 2_000 });
  const read = (key: string): void =>
    simulation.invoke('S3', { type: 'read', key }, ({ type }) => {
      if (type === 'value') left.delete(key);
      else simulation.after(1, () => read(key));
    });
  for (const key of left) read(key);
  // The link carries 12 of them in a second, and each travels three times.
  simulation.runUntil(() => left.size === 0, { within: 30_000, goal: 'every value' });
});

test('after a stall what has arrived is looked at before it is judged who is late', () => {
  const lone = new LoneNode({ self: 'S1', members: nodes, replicaSetOf: () => replication }).beKnown();
  const reads = ['a', 'b'].map((key) => lone.invoke({ type: 'read', key }));
  const { incarnation, items } = lone.last('read');
  lone.now += 5_000;
  const answers = [items[0]!.number - 1, items[0]!.number].map((number, i) => ({
    type: 'value' as const,
    incarnation,
    items: [{ number, key: 'ab'[i]!, cell: undefined }],
  }));
  lone.turn([...answers.map((message) => ({ kind: 'deliver', from: 'S2', message }) as const), { kind: 'wake' }]);
  expect(reads.map((id) => lone.answers.get(id)?.type)).toEqual(['value', 'value']);
});

test('five minutes after late answers, a lost request costs at most a fifth more than in a new cluster', () => {
  const write = (simulation: Simulation<RegisterProtocol>): number => {
    const beganAt = simulation.now;
    let answer: RegisterResult | undefined;
    simulation.invoke('S1', { type: 'write', key: 'a', value: Buffer.from('x') }, (result) => (answer = result));
    simulation.runUntil(() => answer !== undefined, { within: 10_000 });
    expect(answer?.type).toBe('written');
    return simulation.now - beganAt;
  };
  const failoverMs = (simulation: Simulation<RegisterProtocol>): number => {
    simulation.pause('S2');
    simulation.setWeather({ loss: 1 });
    // A read phase asks the remaining replicas after a tick or two. Lose those requests too.
    simulation.after(150, () => simulation.clearWeather());
    return write(simulation);
  };
  const simulation = start({});
  simulation.setWeather({ delayMs: [400, 400] });
  for (let count = 0; count < 3; count++) write(simulation);
  simulation.calm();
  simulation.run({ for: 300_000 });
  expect(failoverMs(simulation)).toBeLessThanOrEqual(1.2 * failoverMs(start({})));
});
