import { readFileSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import { execute, simulate } from '@synod/simulator';
import type { RegisterMessage } from './messages.js';
import { registerLifecycle } from './simulation/index.js';

test('no history loses a word or mixes with another, whatever the operator starts', () => {
  simulate(registerLifecycle, { from: 1, to: 10, complete: false });
}, 60_000);

test.each([30, 36])('slow calls succeed, unless the operator has given them cause to fail (seed %i)', (seed) => {
  const { answers } = execute(registerLifecycle, registerLifecycle.plan(seed));
  expect(answers['written']).toBeGreaterThan(0);
});

function replay(file: string) {
  const text = readFileSync(new URL(`../test/${file}`, import.meta.url), 'utf8');
  return execute(registerLifecycle, JSON.parse(text) as ReturnType<typeof registerLifecycle.plan>);
}

test('a disk that loses its cluster id and its first word in one crash may join another cluster', () => {
  expect(replay('first-word-lost-in-crash.json').answers['served beside another']).toBeGreaterThan(0);
});

test('a lost disk draws no empty disks into its cluster', () => {
  expect(() => replay('lost-disk-among-empty-ones.json')).not.toThrow();
});

test('a superseded disk need not serve again, although no other disk with its words knows of its successor', () => {
  const conditions = { seed: 1, nodes: ['S1', 'S2', 'S3'], network: {}, disk: {}, limits: {} };
  const run = registerLifecycle.start({
    ...conditions,
    system: registerLifecycle.name,
    forMs: 0,
    faults: [],
    operations: [],
  });
  const { simulation } = run;
  simulation.crash('S1');
  run.operate({ type: 'write', pick: 0, word: 'first' });
  simulation.run({ for: 3000 });
  simulation.restart('S1');

  // An empty disk asks for the place of S3. Only S1, which has missed the word, hears that.
  run.operate({ type: 'start', server: 'S3', disk: 'empty' });
  const isClaim = (message: RegisterMessage) => message.type === 'configuration' && message.replacements.length > 0;
  const hasAsked = () => simulation.inFlight.some(({ message }) => isClaim(message as RegisterMessage));
  simulation.runUntil(hasAsked, { within: 5000, goal: 'that the empty disk asks to be admitted' });
  for (const node of ['S2', 'S3']) simulation.crash(node);
  simulation.run({ for: 1000 });

  // The first disk of S3 returns, and stops when S1 tells it of the claim.
  run.operate({ type: 'start', server: 'S3', disk: 0 });
  simulation.runUntil(() => !simulation.isUp('S3'), { within: 1000, goal: 'that the first disk stops' });
  expect(run.answers['written']).toBe(1);
  expect(() => run.settle()).not.toThrow();
});
