import { expect, test } from '@jest/globals';
import { Scenario } from './scenario.js';

const roles = (s: Scenario, node: string) => s.status(node).members.map(({ id, role }) => `${id} ${role}`);
const add = (id: string, learner?: boolean) => ({ type: 'add', id, address: id, learner }) as const;

test('a new server has no vote until it has caught up, and the leader prepares again after each change', () => {
  const s = new Scenario(2, { founders: ['S1'], tuning: { blockBytes: 1 } });
  for (let i = 0; i < 200; i++) s.submit('S1');
  s.simulation.start(['S2']);
  s.until(() => s.status('S1').members.length === 2);
  s.run(100);
  expect([roles(s, 'S1'), s.status('S2').height < 200]).toEqual([['S1 voter', 'S2 joining'], true]);
  s.until(() => roles(s, 'S1').includes('S2 voter'));
  expect(s.status('S2').height).toBeGreaterThan(200);
  s.submit('S2');
  expect(s.sent('promise')).toBe(1);
});

test('a learner takes commands, but neither votes nor leads until it is promoted', () => {
  const s = new Scenario(2, { founders: ['S1'], startOf: (node) => (node === 'S1' ? 'founder' : 'learner') });
  s.simulation.start(['S2']);
  s.submit('S2');
  s.simulation.crash('S1');
  s.run(3_000);
  expect(s.status('S2')).toMatchObject({ leader: undefined, hasMajority: false });
  s.simulation.restart('S1');
  expect([s.change('S2', add('S2')), roles(s, 'S2')]).toEqual([undefined, ['S1 voter', 'S2 learner']]);
  expect(s.change('S2', add('S2', false))).toBeUndefined();
  s.until(() => roles(s, 'S2').includes('S2 voter'));
});

test('a leader has its majority at every moment while it gives a learner the vote', () => {
  const s = new Scenario(2, { founders: ['S1'], startOf: (node) => (node === 'S1' ? 'founder' : 'learner') });
  s.simulation.start(['S2']);
  s.submit('S2');
  expect(s.change('S1', add('S2', false))).toBeUndefined();
  const seen = new Set<boolean>();
  s.until(() => {
    const { hasMajority, leader } = s.status('S1');
    seen.add(hasMajority);
    return leader !== undefined && roles(s, 'S1').includes('S2 voter');
  });
  expect([...seen]).toEqual([true]);
});

test('the vote of a learner does not count', () => {
  const founders = ['S1', 'S2', 'S3'];
  const s = new Scenario(5, { founders, startOf: (node) => (founders.includes(node) ? 'founder' : 'learner') });
  s.simulation.start(['S4', 'S5']);
  s.submit('S4');
  s.submit('S5');
  const [leader, a, b] = s.roles;
  s.simulation.pause(a);
  s.submit(leader);
  s.simulation.pause(b);
  expect(() => s.submit(leader)).toThrow('failed');
});

test('the leader removes itself, ends, and the other of two goes on alone', () => {
  const s = new Scenario(2);
  const [leader, other] = s.roles;
  expect(s.change(leader, { type: 'remove', id: leader })).toBeUndefined();
  s.until(() => !s.simulation.isUp(leader));
  s.submit(other);
  expect(roles(s, other)).toEqual([`${other} voter`]);
  s.simulation.restart(leader);
  expect(s.simulation.isUp(leader)).toBe(false);
});

test('a change that would lose the majority is refused, and so are invalid ones', () => {
  const s = new Scenario(3);
  const [, follower, down] = s.roles;
  s.simulation.crash(down);
  expect([
    s.change(follower, { type: 'remove', id: follower }),
    s.change(follower, { type: 'remove', id: 'S9' }),
    s.change(follower, { ...add('S4'), address: down }),
    s.change(follower, { ...add(down), address: 'elsewhere' }),
    s.change(follower, { type: 'remove', id: down }),
  ]).toMatchObject([
    { code: 'no_quorum', definite: true, message: expect.stringContaining(`cannot reach ${down}`) },
    { code: 'unknown_server' },
    {
      code: 'invalid_argument',
      message: `${down} already belongs to ${down}: remove that member first, or use another address`,
    },
    { code: 'invalid_argument', message: `${down} is already a member, at ${down}` },
    undefined,
  ]);
  expect(new Scenario(1).change('S1', { type: 'remove', id: 'S1' })?.message).toBe('S1 is the last voter');
});

test('concurrent changes take effect one after another', () => {
  const s = new Scenario(5);
  const [leader, a, b, c] = s.roles;
  const removals = [b, c].map((id, i) =>
    s.begin<number>((settle) => s.cluster.replica([leader, a][i]!)!.change({ type: 'remove', id }, {}, settle)),
  );
  s.until(() => removals.every(({ isOver }) => isOver));
  expect([removals.map(({ error }) => error), s.status(leader).members.length]).toEqual([[undefined, undefined], 3]);
});

test('a server that was away finds a cluster whose other members are all new', () => {
  const s = new Scenario(5, { founders: ['S1', 'S2', 'S3'], snapshotEvery: 2, tuning: { keptBlocks: 0 } });
  s.simulation.crash('S3');
  s.simulation.start(['S4', 'S5']);
  s.until(() => roles(s, 'S4').filter((role) => role.endsWith('voter')).length === 5);
  for (const id of ['S1', 'S2']) expect(s.change('S4', { type: 'remove', id })).toBeUndefined();
  for (let i = 0; i < 4; i++) s.submit('S5');
  s.simulation.crash('S5');
  s.simulation.restart('S3');
  s.submit('S3');
  expect(s.history.answers['restored']).toBe(1);
});

test('the empty disk of a sole founder is refused by the servers that joined', () => {
  const s = new Scenario(3, { founders: ['S1'] });
  s.simulation.start(['S2', 'S3']);
  s.until(() => roles(s, 'S3').filter((role) => role.endsWith('voter')).length === 3);
  s.submit('S3');
  expect(s.cluster.head.config.members[0]!.disk).toBe(s.cluster.stored('S1', 'identity')!.disk);
  s.simulation.crash('S1');
  s.simulation.loseDisk('S1');
  s.simulation.restart('S1');
  s.until(() => !s.simulation.isUp('S1'), 1_000);
  s.submit('S2');
});

test('the empty disk of a founder is refused after the other founders were removed', () => {
  const s = new Scenario(4, { founders: ['S1', 'S2'] });
  s.simulation.start(['S3', 'S4']);
  s.until(() => roles(s, 'S4').filter((role) => role.endsWith('voter')).length === 4);
  expect(s.change('S3', { type: 'remove', id: 'S2' })).toBeUndefined();
  s.until(() => !s.simulation.isUp('S2'));
  s.simulation.crash('S1');
  s.simulation.loseDisk('S1');
  s.simulation.restart('S1');
  s.until(() => !s.simulation.isUp('S1'), 1_000);
  s.submit('S3');
});
