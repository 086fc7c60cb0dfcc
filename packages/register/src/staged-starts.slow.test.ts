// A group is named by its replica sets: in `AB/BC`, A and B hold one register, and B and C another.
import { describe, expect, test } from '@jest/globals';
import { historyRecord } from '@synod/kernel';
import { drawIndex, seededRandom } from '@synod/simulator';
import { StagedGroup } from '../test/staged-group.js';

const groups = ['AB/BC/CD/DE', 'ABC/DEF/ABD', 'ABC/CDE/EFG', 'AB/AC/AD/AE', 'A/ABC/CD/D', 'AB/CD/ABCD', 'AB'];
const firstSeed = Number(process.env['SEED'] ?? 1);
const seeds = Array.from({ length: Number(process.env['SEEDS'] ?? 6) }, (_, i) => firstSeed + i);

function restored(file: string, seed = 1): StagedGroup {
  const group = new StagedGroup(file, seed);
  group.checkServes();
  group.restore();
  return group;
}

/** Runs random parts of `nodes`, some for too short a time to finish their introductions. */
function runStages(group: StagedGroup, nodes: readonly string[], seed: number): void {
  const random = seededRandom(seed, 'stages');
  for (let stage = 0; stage < 5; stage++) {
    const running = nodes.filter(() => random() < 0.55);
    group.run(running, random() < 0.4 ? random() * 30 : 1000);
    if (random() < 0.5) group.write();
    group.checkOneId();
  }
}

describe.each(groups)('the group %s', (file) => {
  test.each(seeds)('gets one id and serves after a first start in stages, seed %d', (seed) => {
    const group = new StagedGroup(file, seed);
    runStages(group, group.nodes, seed);
    group.checkServes();
    group.checkOneId();
  });

  test.each(seeds)('gets one id and serves after a restore in stages, seed %d', (seed) => {
    const group = restored(file, seed);
    runStages(group, group.nodes, seed);
    group.checkServes();
    group.checkOneId();
  });

  // A register with one replica would be lost with it.
  const replaceable = [...new Set(file.match(/\w/g))].filter((node) => !file.split('/').includes(node));

  test.each(seeds)('can replace a server that is absent after a restore, seed %d', (seed) => {
    const random = seededRandom(seed, 'absent');
    const group = restored(file, seed);
    const absent = replaceable[drawIndex(random, replaceable.length)]!;
    const others = group.nodes.filter((node) => node !== absent);
    runStages(group, others, seed);
    group.run(others);
    expect(group.replace(absent, random() < 0.5 ? others : others.toReversed())).toBe(true);
    group.checkServes();
    group.checkOneId();
  });
});

test('half of a group waits, and with one more server it serves the sets that are complete', () => {
  const group = new StagedGroup('ABC/DEF/ABD', 1);
  group.run('ABC');
  expect(group.write()).toBe('');
  group.run('ABCF');
  expect(group.write()).toBe('ABC');
});

test('both ends of a chain serve under one id before the server between them starts', () => {
  const group = new StagedGroup('AB/BC/CD/DE', 1);
  group.run('ABDE');
  expect(group.write()).toBe('AB/DE');
  group.checkOneId();
});

test('a group starts without a larger group beside it, and restarts without its own majority', () => {
  const group = new StagedGroup('AB/CD/DE/EF/FG', 1);
  group.run('AB');
  expect(group.write()).toBe('AB');
  group.checkServes();
  group.run('');
  group.run('FG');
  expect(group.write()).toBe('FG');
});

test('a minority of a restored group begins no replacement', () => {
  const group = restored('AB/BC/CD');
  group.run('A');
  expect(group.replace('B', 'A')).toBe(false);
  expect(group.idOf('A')).toEqual([]);
});

test('late restored servers get the id from the replacement of their only link to the others', () => {
  const group = restored('ABC/CDE/EFG');
  group.run('DEFG');
  group.run('ABDEFG');
  expect(group.replace('C', 'ABD')).toBe(true);
  group.checkServes();
  group.checkOneId();
});

test.each(['empty', 'restored'])('a replica set that is all on new %s disks does not pass for the old one', (kind) => {
  const group = kind === 'empty' ? new StagedGroup('AB/BC/CD/DE', 1) : restored('AB/BC/CD/DE');
  group.checkServes();
  group.run('');
  if (kind === 'restored') group.restore('AB');
  else for (const node of 'AB') group.simulation.loseDisk(node);
  group.run('ABDE');
  expect(group.write()).toBe('DE');
  expect(group.idOf('A')).toEqual([]);
});

test('a lost disk does not recover from an empty peer that only it could vouch for', () => {
  const group = new StagedGroup('AB/BC/CD/DE', 1);
  group.checkServes();
  group.run('CDE');
  for (const node of 'AB') group.simulation.loseDisk(node);
  group.run('ABCDE', 5000);
  expect(group.write()).toBe('CD/DE');
});

test('a majority that bootstraps again gets another id, although an old server is in reach', () => {
  const group = new StagedGroup('AB/BC/CD/DE', 1);
  group.checkServes();
  group.run('E');
  for (const node of 'ABC') group.simulation.loseDisk(node);
  group.run('ABCE');
  expect(historyRecord.differ(group.idOf('A'), group.idOf('E'))).toBe(true);
});
