// An operator who acts between any two events (test/free-operator). `FROM=SEED` and `SEEDS=N` choose other seeds.
import { describe, expect, test } from '@jest/globals';
import { checkPlan, strandedChange, twoLostDisks } from '../test/free-operator/operator.js';
import { drawPlan, type Action, type Plan } from '../test/free-operator/plan.js';

const longestMs = 3_600_000;
/**
 * The greatest share of the plans that lose one disk at a time, and still end with an excuse. That takes a node which has
 * missed a change of layout, and so counts as a second lost disk.
 */
const mostExcused = 0.02;
/** The greatest share of all plans that need a second `apply`. */
const mostStranded = 0.001;

const losesTwoDisks = ({ steps }: Plan): boolean => steps.some(({ mostLostDisks }) => mostLostDisks === 2);

describe('whatever the operator does, acknowledged values are read, layouts agree and the cluster serves again', () => {
  test.each([
    ['in a few seeds', 80],
    ['in many seeds (large)', 1_500],
  ])(
    '%s',
    (_, usualSeeds) => {
      const from = Number(process.env['FROM'] ?? 1);
      const seeds = Number(process.env['SEEDS'] ?? usualSeeds);
      const plans = Array.from({ length: seeds }, (_, i) => drawPlan(from + i));
      const runs = plans.map((plan) => ({ plan, counts: checkPlan(plan) }));
      const careful = runs.filter(({ plan }) => !losesTwoDisks(plan));
      const countWith = (what: string, among = runs): number => among.filter(({ counts }) => counts.has(what)).length;
      const excused = countWith(twoLostDisks, careful);
      process.stderr.write(
        `${seeds} seeds from ${from}: ${countWith(twoLostDisks)} are excused by ${twoLostDisks}, ` +
          `among them ${excused} of the ${careful.length} that lose one at a time; ` +
          `${countWith(strandedChange)} stall on ${strandedChange}\n`,
      );
      expect(excused).toBeLessThanOrEqual(Math.ceil(mostExcused * careful.length));
      expect(countWith(strandedChange)).toBeLessThanOrEqual(Math.ceil(mostStranded * seeds));
      for (const what of ['losses of disks', 'replacements', 'changes of layout']) {
        expect(countWith(what)).toBeGreaterThanOrEqual(Math.floor(seeds / 8));
      }
    },
    longestMs,
  );
});

test('a replacement that alone has learned of a change serves once the command is run again', () => {
  const actions: Action[] = [
    { kind: 'apply', file: 'CAB', stallsBefore: 'seal' },
    { kind: 'crash', node: 'B' },
    { kind: 'crash', node: 'C' },
    { kind: 'replace', node: 'A', by: 'B', keepsDirectory: false },
    { kind: 'resume' },
    // This gives the command the time to give up.
    { kind: 'read', node: 'A', key: 'k' },
    { kind: 'read', node: 'A', key: 'k' },
  ];
  const steps = actions.map((action) => ({ ...action, mostLostDisks: 1, thenEvents: 200 }));
  const counts = checkPlan({ seed: 1, firstFile: 'ABC', isErratic: false, steps });
  expect(counts.get(strandedChange)).toBe(1);
});

test('a plan that was saved as JSON runs as before', () => {
  for (let seed = 1; seed <= 4; seed++) {
    const plan = drawPlan(seed);
    expect(checkPlan(JSON.parse(JSON.stringify(plan)) as Plan)).toEqual(checkPlan(plan));
  }
});

test('a plan that fails is shrunk to the steps that matter', () => {
  // No operator may lose all disks at once, because the servers then bootstrap again without their keys.
  const plan: Plan = {
    seed: 1,
    firstFile: 'ABC',
    isErratic: false,
    steps: [
      { kind: 'write', node: 'A', key: 'k', mostLostDisks: 1, thenEvents: 50 },
      { kind: 'lose disks', nodes: ['A', 'B', 'C'], mostLostDisks: 3, thenEvents: 50 },
      { kind: 'crash', node: 'B', mostLostDisks: 1, thenEvents: 50 },
    ],
  };
  expect(() => checkPlan(plan)).toThrow(/read of k has tag none[^]*these steps:\n {2}1\. \{"kind":"lose disks".*\}$/);
});
