import { describe, expect, jest, test } from '@jest/globals';
import { patched, playLesson } from '../../test/patched.js';
import { heights, lastFrame, transfer } from '../../test/reading.js';
import { addressOf } from '../../test/same-trace.js';
import { actionsIn, solutions, type Step } from '../../test/solutions.js';
import { attempt, carryOut, opened } from '../../test/students.js';
import { lessonOn, lessons } from '../lessons/lessons.js';
import { writeAddress } from '../run/address.js';
import { Run } from '../run/run.js';
import { ruleNames, type RuleName, type Setup } from '../run/script.js';
import type { Player } from '../ui/player.js';
import { setupOfExercise } from './exercises.js';
import { judge } from './judge.js';

/** A run outside the exercise, which differs from it in these parts of its setup. */
async function ownRun(rule: RuleName, changes: Partial<Setup>): Promise<Player> {
  const player = await patched.Player.create();
  await player.openSetup({ ...setupOfExercise(rule), ...changes });
  player.pause();
  return carryOut(player, solutions[rule]);
}

function verdictOf(player: Player): string | undefined {
  const { exercise, run } = player.getState();
  return exercise && judge(exercise, run).text;
}

describe.each(ruleNames)('the exercise %s', (rule) => {
  const actions = actionsIn(solutions[rule]);

  test('is solved by the steps of its hints, and its link is judged the same', async () => {
    const player = await attempt(rule, solutions[rule].slice(0, -1));
    expect(verdictOf(player)).toBe('Not reached yet.');
    await carryOut(player, ['play']);
    expect(verdictOf(player)).toBe(`Reached with ${actions.length} actions.`);
    const address = await writeAddress(player.address);
    expect(address).toMatch(`#exercise=${rule}&`);
    expect(verdictOf(await opened(address))).toBe(verdictOf(player));
  });

  test('has steps that are all carried out with the rule on, and then break nothing', async () => {
    const { run } = (await ownRun(rule, { rulesOff: undefined })).getState();
    expect(run.script.actions.map(({ action }) => action)).toEqual(actions);
    expect(run.violation).toBeUndefined();
  });

  test('is not solved by the run of its lesson, even in a link that names the exercise', async () => {
    const address = await addressOf((await playLesson(lessonOn(rule) + 1)).run);
    expect(verdictOf(await opened(address))).toBeUndefined();
    expect(verdictOf(await opened(`${address}&exercise=${rule}`))).toContain('did not begin as this exercise');
  });
});

test('no lesson has the seed of the exercises', () => {
  expect(lessons.map(({ setup }) => setup.seed)).not.toContain(setupOfExercise('write-back').seed);
});

test.each<[string, Partial<Setup>, string]>([
  ['a second rule off', { rulesOff: ['adopt-block', 'keep-promise'] }, 'exactly the rule of the exercise must be off'],
  ['a file', { file: { name: 'a.csv', text: '1,"(S1, S2, 1)","[S1, S2, S3]"' } }, 'it plays a transaction file'],
])('a fork with %s does not count', async (_, changes, objection) => {
  const { run } = (await ownRun('adopt-block', changes)).getState();
  expect(run.violation?.what).toContain('has a different block 1');
  expect(judge('adopt-block', run)).toEqual({ kind: 'failed', text: expect.stringContaining(objection) });
});

test('the solution of one exercise does not count for another', async () => {
  const address = await writeAddress((await attempt('adopt-block')).address);
  expect(verdictOf(await opened(address.replace('adopt-block', 'keep-promise')))).toContain('exactly the rule');
});

test('a fork does not count after a disk has lied, but does once that action is undone', async () => {
  const player = await attempt('adopt-block', [{ type: 'lie', server: 'S2' }, ...solutions['adopt-block']]);
  expect(player.getState().run.violation?.what).toContain('has a different block 1');
  expect(verdictOf(player)).toBe('This run does not count, because a disk lies in it.');
  await player.rewind();
  expect(verdictOf(await carryOut(player, solutions['adopt-block']))).toBe('Reached with 6 actions.');
});

describe('a run that another violation ends', () => {
  const payments = [transfer('S1', 'S2', 10), transfer('S3', 'S2', 20)];
  const cutOfProposers: Step = { type: 'cut', server: 'S1', peer: 'S3' };
  const missingFork = 'The goal still needs two chains with different blocks at one height.';

  /** S1 waits with its block chosen, until S2 has voted for that of S3. S2 then hears of the commit of S1. */
  const lateCommit: readonly Step[] = [
    /^accept from S3 to S2/,
    { type: 'pause', server: 'S3' },
    { type: 'resume', server: 'S1' },
    'play',
  ];

  const attempts: Readonly<Record<Exclude<RuleName, 'write-back'>, readonly Step[]>> = {
    'adopt-block': [
      ...payments,
      cutOfProposers,
      transfer('S1', 'S2', 150),
      /^accept from S1 to S2/,
      { type: 'pause', server: 'S1' },
      transfer('S3', 'S2', 150),
      ...lateCommit,
    ],
    // Without the last split, S2 hears of the commit of S1.
    'keep-promise': solutions['keep-promise'].toSpliced(-2, 1),
    'store-promise': [
      ...solutions['store-promise'].slice(0, -3),
      /^accept from S1 to S2/,
      { type: 'pause', server: 'S1' },
      { type: 'mend', server: 'S2', peer: 'S3' },
      ...lateCommit,
    ],
  };

  test.each(Object.entries(attempts))(
    'is told in %s that the reported fork is not in the chains',
    async (rule, steps) => {
      const player = await attempt(rule as RuleName, steps);
      const { run } = player.getState();
      expect(run.violation?.what).toContain('The logs have forked');
      expect(heights(lastFrame(run))).toEqual([1, 0, 0]);
      expect(verdictOf(player)).toBe(
        `Not reached: S2 has stopped at a fork that is not yet in the chains. ${missingFork} Go back to before the violation.`,
      );
    },
  );

  test('is told that two chains are missing if no block has been committed', async () => {
    // S1 votes for the block of S3, and then finds its own block chosen.
    const player = await attempt('keep-promise', [
      ...payments,
      cutOfProposers,
      transfer('S1', 'S2', 150),
      /^prepare from S1 to S2/,
      { type: 'pause', server: 'S1' },
      transfer('S3', 'S2', 150),
      /^promise from S2 to S3/,
      { type: 'pause', server: 'S2' },
      { type: 'resume', server: 'S1' },
      { type: 'mend', server: 'S1', peer: 'S3' },
      { type: 'cut', server: 'S2', peer: 'S3' },
      /^accept from S3 to S1/,
      { type: 'pause', server: 'S3' },
      { type: 'resume', server: 'S2' },
      'play',
    ]);
    expect(heights(lastFrame(player.getState().run))).toEqual([0, 0, 0]);
    expect(verdictOf(player)).toContain(`S1 has stopped at a fork that is not yet in the chains. ${missingFork}`);
  });

  // No steps are known that end an exercise in a violation without a fork or a stale read, so this one is made up.
  test.each<[RuleName, string]>([
    ['adopt-block', missingFork],
    ['keep-promise', missingFork],
    ['store-promise', missingFork],
    ['write-back', 'The goal still needs a read that begins after another has ended, and returns an older value.'],
  ])('is told in %s what is missing, and of no fork if none is reported', (rule, missing) => {
    const run = new Run(setupOfExercise(rule));
    const violation = { time: run.now, check: 'A check', server: 'S1', what: 'something else is wrong' };
    jest.spyOn(run, 'violation', 'get').mockReturnValue(violation);
    expect(judge(rule, run)).toEqual({
      kind: 'failed',
      text: `Not reached: another violation has ended the run first. ${missing} Go back to before the violation.`,
    });
  });
});

test('an action does not start the time of an exercise', async () => {
  const player = await opened('#exercise=adopt-block');
  await player.act(transfer('S1', 'S2', 150));
  expect(player.getState().motion).toBe('paused');
});

test('the link to the start of an exercise holds only its name', async () => {
  expect(await writeAddress((await opened('#exercise=write-back')).address)).toBe('#exercise=write-back');
});

test.each([
  ['#exercise=gravity', 'There is no exercise gravity. The exercises are adopt-block, keep-promise,'],
  ['#exercise=write-back&at=2000', 'Its end may have been cut off.'],
])('the link %s is refused', async (address, refusal) => {
  expect((await opened(address)).getState().notice?.text).toContain(refusal);
});

test('a new run ends an exercise, and the page says so', async () => {
  const player = await opened('#exercise=write-back');
  await player.openSetup({ ...setupOfExercise('write-back'), servers: 5 });
  expect(verdictOf(player)).toBeUndefined();
  expect(player.getState().notice?.text).toContain('You have left the exercise.');
});
