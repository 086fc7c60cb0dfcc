// Types random commands at real token servers, and follows the Next line from each state that they reach.
import assert from 'node:assert/strict';
import { expect, test } from '@jest/globals';
import { quorumSize } from '@synod/kernel';
import { drawIndex, seededRandom } from '@synod/simulator';
import { rowsWithTokens } from '../../../test/commands.js';
import { SimulatedTokens } from '../../../test/simulated-tokens.js';
import { textOf } from '../../layout/line.js';
import type { Model } from '../../model/model.js';
import { registerRow } from '../../model/register-rows.js';
import { showValue } from '../register-value.js';
import { nextStep } from './next-step.js';
import { tokensOf } from './selection.js';

/** More than it takes to undo every fault of five servers, and then to follow the whole tour. */
const mostSteps = 40;

interface Followed {
  readonly cluster: SimulatedTokens;
  /** The command's arguments. */
  readonly target: string;
  readonly reader: string;
  readonly isDone: boolean;
  /** The versions of the token that the command names, before it and after it. */
  readonly before: readonly number[];
  readonly after: readonly number[];
}

const isOnMajority = (version: number, versions: readonly number[]) =>
  versions.filter((one) => one === version).length >= quorumSize(versions.length);
const hasWritten = ({ isDone, before, after }: Followed) =>
  isDone && Math.max(...after) > Math.max(...before) && isOnMajority(Math.max(...after), after);
const hasCrashed = ({ cluster, target, isDone }: Followed) => isDone && !cluster.isUp(target);
const hasRestarted = ({ cluster, target, isDone }: Followed) => isDone && cluster.isUp(target);
const speaks = ({ cluster, target, isDone }: Followed) => isDone && !cluster.silences.has(target);
const isConnected = ({ cluster, target, isDone }: Followed) => isDone && !cluster.disconnected.has(target);

/** What must have come of a command, by the words that follow it in the Next line. */
const promises: Readonly<Record<string, (followed: Followed) => boolean>> = {
  'for a token': hasWritten,
  'to write without it': hasWritten,
  'to let it learn the tag': hasWritten,
  'to see a write fail': ({ isDone }) => !isDone,
  'to lose a token server': hasCrashed,
  'to lose another': hasCrashed,
  'to bring it back with its old copy': hasRestarted,
  'restarts it': hasRestarted,
  'to make a server stop answering': ({ cluster, target }) => cluster.silences.has(target),
  'to see that a read still answers': ({ isDone }) => isDone,
  'to end the silence': speaks,
  'lifts it': speaks,
  'reconnects it': isConnected,
  'reconnects one that was disconnected': isConnected,
  'to repair its copy': ({ cluster, reader, before, after }) => {
    const index = cluster.servers.indexOf(reader);
    return before[index]! < Math.max(...before) && after[index] === Math.max(...before);
  },
  'to settle it on the newer value': ({ before, after }) =>
    !isOnMajority(Math.max(...before), before) && isOnMajority(Math.max(...before), after),
};

/** The command that the Next line advises, and its promise. Undefined if it only points to the list of commands. */
function adviceOf({ model, disconnected }: SimulatedTokens): { line: string; promise: string } | undefined {
  const { action } = nextStep({ model, commands: rowsWithTokens });
  const command = action.find(({ style }) => style === 'accent')!.text;
  if (command === ':') return undefined;
  const promise = textOf(action).split(`${command} `)[1]!;
  return { line: command.replace('<server>', [...disconnected][0]!), promise };
}

/** Follows the Next line to its end, and returns the promises that it has made. */
async function follow(cluster: SimulatedTokens): Promise<string[]> {
  const made: string[] = [];
  for (let advice = adviceOf(cluster); advice; advice = adviceOf(cluster)) {
    const { line, promise } = advice;
    const lines = cluster.model.runs.map((run) => run.line);
    const story = `after ${lines.join('; ')}: "${line} ${promise}"`;
    assert.ok(made.length < mostSteps, `the advice does not end ${story}`);
    assert.ok(made.length === 0 || line !== lines.at(-1), `the advice repeats itself ${story}`);
    const [, target = '', reader = ''] = line.split(' ');
    const before = cluster.versionsOf(target);
    const isDone = await cluster.type(line);
    const followed = { cluster, target, reader, isDone, before, after: cluster.versionsOf(target) };
    assert.ok(promises[promise]?.(followed), `the advice is not true ${story}`);
    made.push(promise);
  }
  assert.ok(cluster.servers.every((server) => cluster.isUp(server)));
  assert.deepEqual([...cluster.disconnected, ...cluster.silences], []);
  for (const token of ['101', '102']) {
    const versions = cluster.versionsOf(token);
    assert.ok(isOnMajority(Math.max(...versions), versions), `the advice has left ${token} uncertain`);
  }
  return made;
}

/** While the server with the newest copy can be seen, a value that no majority holds must be marked. */
function checkMarks(cluster: SimulatedTokens): void {
  const { model, servers } = cluster;
  for (const name of tokensOf(model.layout)) {
    const row = registerRow(name, model.servers, model.layout);
    if (!row.newest) continue;
    const shown = row.newest.tag[0];
    const holders = cluster.versionsOf(name.token!).filter((version) => version >= shown);
    const isMarked = textOf(showValue(row, model)).startsWith('uncertain');
    assert.ok(isMarked || holders.length >= quorumSize(servers.length), `${name.token} is shown as settled`);
  }
}

function randomLines(servers: readonly string[], seed: number): string[] {
  const random = seededRandom(seed, 'student');
  const pick = <T>(items: readonly T[]): T => items[drawIndex(random, items.length)]!;
  return Array.from({ length: 10 }, (_, i) => {
    const server = pick(servers);
    const token = pick(['101', '101', '102']);
    const write = `WriteToken ${token} value${i}`;
    const requests = [write, write, write, `ReadToken ${token} ${server}`, `${pick(['Drop', 'Create'])}Token ${token}`];
    const fault = pick(['CrashServer', 'CrashServer', 'Disconnect', 'Silence']);
    const about = fault === 'Silence' ? pick(['', ` ${token}`]) : '';
    const repair = pick(['RestartServer', 'Connect', 'Unsilence']);
    return pick([
      pick(requests),
      pick(requests),
      `${fault} ${server}${about}`,
      `${fault} ${server}${about}`,
      `${repair} ${server}`,
    ]);
  });
}

test('the tour ends with a write that fails, and a read that settles it', async () => {
  const made = await follow(new SimulatedTokens(['T1', 'T2', 'T3'], 1));
  expect(made.slice(-4)).toEqual([
    'to see a write fail',
    'restarts it',
    'restarts it',
    'to settle it on the newer value',
  ]);
});

test('the tour has its last lesson wherever the writer was restarted on the way', async () => {
  const tour = await follow(new SimulatedTokens(['T1', 'T2', 'T3'], 1));
  for (let steps = 0; steps <= tour.indexOf('to see a write fail'); steps++) {
    const cluster = new SimulatedTokens(['T1', 'T2', 'T3'], 1);
    for (let step = 0; step < steps; step++) await cluster.type(adviceOf(cluster)!.line);
    await cluster.type('CrashServer T1');
    await cluster.type('RestartServer T1');
    expect([steps, (await follow(cluster)).at(-1)]).toEqual([steps, 'to settle it on the newer value']);
  }
});

async function afterTyping(...lines: readonly string[]): Promise<SimulatedTokens> {
  const cluster = new SimulatedTokens(['T1', 'T2', 'T3'], 1);
  for (const line of lines) await cluster.type(line);
  return cluster;
}

function valueIn(model: Model): string {
  return textOf(showValue(registerRow(tokensOf(model.layout)[0]!, model.servers, model.layout), model));
}

test.each([
  ['outdated: abc', ['WriteToken 101 abc']],
  ['outdated: never written', []],
])('a copy that has missed a write is "%s" only while the majority is down', async (mark, earlier) => {
  const missed = ['CrashServer T3', 'WriteToken 101 xyz', 'RestartServer T3'];
  const cluster = await afterTyping(...earlier, ...missed, 'CrashServer T1');
  expect(valueIn(cluster.model)).toMatch(/^xyz/);
  await cluster.type('CrashServer T2');
  expect(valueIn(cluster.model)).toBe(mark);
  await cluster.type('RestartServer T1');
  expect(valueIn(cluster.model)).toMatch(/^xyz/);
});

test('a confirmed value stays certain during a silence, and a write that fails in it is marked', async () => {
  const cluster = await afterTyping('WriteToken 101 abc', 'Silence T2', 'Silence T3');
  expect(valueIn(cluster.model)).toMatch(/^abc/);
  await cluster.type('WriteToken 101 lost');
  expect(valueIn(cluster.model)).toBe('uncertain: lost');
});

test.each([
  ['Silence T2', 'Silence T3'],
  ['Silence T2 101', 'Silence T3 101'],
  ['CrashServer T2', 'Silence T3'],
  ['Disconnect T2', 'Silence T3'],
])('the Next line says that the majority is gone after %s and %s', async (first, second) => {
  const { model } = await afterTyping('WriteToken 101 abc', first, second);
  expect(nextStep({ model, commands: rowsWithTokens }).why).toContain('no majority is left');
});

test.each([
  [3, 16],
  [5, 4],
])(
  'on %i servers, the advice does what it says and ends, from each state of %i random sessions',
  async (count, seeds) => {
    const servers = Array.from({ length: count }, (_, i) => `T${i + 1}`);
    for (let seed = 1; seed <= seeds; seed++) {
      const lines = randomLines(servers, seed);
      for (let typed = 1; typed <= lines.length; typed++) {
        const cluster = new SimulatedTokens(servers, seed);
        // Half of the sessions leave the tour somewhere on its way.
        for (let step = 0; seed % 2 === 0 && step < seed - 1 && adviceOf(cluster); step++)
          await cluster.type(adviceOf(cluster)!.line);
        for (const line of lines.slice(0, typed)) await cluster.type(line);
        checkMarks(cluster);
        await follow(cluster);
      }
    }
  },
);
