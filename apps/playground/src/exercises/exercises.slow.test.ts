import { describe, expect, test } from '@jest/globals';
import { patched, playLesson } from '../../test/patched.js';
import { transfer } from '../../test/reading.js';
import { addressOf } from '../../test/same-trace.js';
import { actionsIn, solutions } from '../../test/solutions.js';
import { attempt, carryOut, opened } from '../../test/students.js';
import { lessonOn, lessons } from '../lessons/lessons.js';
import { writeAddress } from '../run/address.js';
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

test('a violation other than the named harm does not count', async () => {
  // S2 hears of the first commit, and fails an assertion before a second block is committed.
  const player = await attempt('keep-promise', solutions['keep-promise'].toSpliced(-2, 1));
  expect(player.getState().run.violation?.check).toContain('assertions');
  expect(verdictOf(player)).toContain('another violation has ended the run first');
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
