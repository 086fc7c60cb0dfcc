import { inflateSync, deflateSync } from 'node:zlib';
import { expect, test } from '@jest/globals';
import { patched, playLesson } from '../../test/patched.js';
import { randomRun } from '../../test/random-run.js';
import { perform, transfer } from '../../test/reading.js';
import { addressOf } from '../../test/same-trace.js';
import { definitionOfRow, messageDefinitions, terms } from '../lessons/definitions.js';
import { recordLesson } from '../lessons/lesson.js';
import { lessonOn, lessons } from '../lessons/lessons.js';
import { corrected, corrections } from './corrections.js';
import { rules } from './rules.js';
import { Run } from './run.js';
import { ruleNames, type RuleName } from './script.js';
import { traceOf } from './trace.js';

const brokenRun = async (rule: RuleName) => (await playLesson(lessonOn(rule) + 1)).run;
const sentencesOf = ({ recording }: Run) => recording.messages.flatMap(({ end }) => end?.sentence ?? []);

function contentsOf(address: string): { format: number } {
  const packed = new URLSearchParams(address.slice(1)).get('run')!;
  return JSON.parse(inflateSync(Buffer.from(packed, 'base64url')).toString()) as { format: number };
}

async function opened(address: string) {
  const player = await patched.Player.create();
  await player.openAddress(address);
  return player.getState();
}

test.each(['bank', 'tokens'] as const)('with all rules on, the patched %s runs as the shipped one', async (system) => {
  expect(traceOf(await patched.randomRun(system, 2))).toBe(traceOf(await randomRun(system, 2)));
});

test.each(ruleNames)('the shipped machines have no switch for %s', async (rule) => {
  const { setup } = lessons[lessonOn(rule)]!;
  const { run } = await recordLesson({ ...lessons[lessonOn(rule) - 1]!, setup });
  expect([run.setup.rulesOff, run.violation]).toEqual([[rule], undefined]);
});

test('concurrent runs each keep their own switches', async () => {
  const numbers = ruleNames.flatMap((rule) => [lessonOn(rule), lessonOn(rule) + 1]);
  const together = await Promise.all(numbers.map(playLesson));
  for (const [index, number] of numbers.entries())
    expect(traceOf(together[index]!.run)).toBe(traceOf((await playLesson(number)).run));
});

test.each(ruleNames)('a shared run without %s has format 2, and opens with the same violation', async (rule) => {
  const run = await brokenRun(rule);
  const address = await addressOf(run);
  const { run: reopened, notice } = await opened(address);
  expect([contentsOf(address).format, reopened.violation, notice]).toEqual([2, run.violation, undefined]);
  expect(traceOf(reopened)).toContain(`no longer Synod’s protocol: ${rules[rule].breach}.`);
});

test('a shared run with all rules on keeps format 1', async () => {
  const { run } = await playLesson(lessonOn('write-back'));
  expect(contentsOf(await addressOf(run)).format).toBe(1);
});

test.each([
  [['write-back'], 'has no switch by which a read skips its write-back'],
  [['gravity'], 'not valid at "script.setup.rulesOff.0"'],
  [['keep-promise', 'keep-promise'], 'not valid at "script.setup.rulesOff"'],
])('an address of the bank that switches off %j is refused', async (rulesOff, problem) => {
  const script = { setup: { system: 'bank', servers: 3, seed: 1, rulesOff }, actions: [], end: 1_500 };
  const packed = deflateSync(JSON.stringify({ format: 2, script, fingerprint: 0 })).toString('base64url');
  expect((await opened(`#run=${packed}`)).notice?.text).toContain(problem);
});

test.each([
  ['adopt-block', /none had accepted a block|held nothing to propose/],
  ['keep-promise', /had promised no|none had accepted a block/],
  ['store-promise', /had promised no|none had accepted a block/],
  ['write-back', /a majority already holds/],
] as const)('without %s, no sentence gives that rule as a reason', async (rule, reason) => {
  expect(sentencesOf((await playLesson(lessonOn(rule))).run).join()).toMatch(reason);
  const runs = [
    await brokenRun(rule),
    await patched.randomRun(rules[rule].system, 1, { actions: 30, rulesOff: [rule] }),
  ];
  expect(runs.flatMap(sentencesOf).filter((sentence) => reason.test(sentence))).toEqual([]);
});

test('each correction still fits words of a narrator or of a definition', async () => {
  const emptyRound = await perform(new Run({ system: 'bank', servers: 3, seed: 1 }), [transfer('S1', 'S2', 150)]);
  const recorded = await Promise.all(ruleNames.map((rule) => playLesson(lessonOn(rule))));
  const runs = [emptyRound, ...recorded.map(({ run }) => run)];
  const definitions = [...terms.map(({ definition }) => definition), ...Object.values(messageDefinitions)];
  const texts = [...runs.flatMap(sentencesOf), ...definitions, definitionOfRow('Promised')!];
  const unused = corrections.filter(({ wrong }) => texts.every((text) => text.replace(wrong, '') === text));
  expect(unused).toEqual([]);
  expect(texts.map((text) => corrected(text))).toEqual(texts);
});
