import { describe, expect, test } from '@jest/globals';
import { LoneHome, transfer } from '../test/lone-home.js';

const accounts = ['S1', 'A1', 'S2', 'S3'].map((id) => ({ id, home: id === 'A1' ? 'S1' : id, initial: 100n }));
const all = { gather: ['S1', 'S2', 'S3'] };

function connected(options: ConstructorParameters<typeof LoneHome>[0] = {}): LoneHome {
  const home = new LoneHome({ queueRounds: 'on-request', ...options });
  for (const peer of ['S2', 'S3']) home.link(peer);
  return home;
}

describe('a round that must gather from named servers', () => {
  test('waits for each of them, past the time it would give the others', () => {
    const home = connected();
    home.transfer('a', '150 to S3', all);
    home.promise('S2');
    expect(home.wait(5000)).toEqual([]);
    home.promise('S3', transfer('z', '50 to S1', 'S3'));
    expect(home.accept('S2').at(-1)).toBe('1: consensus 1');
  });

  test('fails by name when one is silent for 10 s, and decides nothing', () => {
    const home = connected();
    home.transfer('a', '150 to S3', { ...all, short: 'reject' });
    home.promise('S2');
    expect(home.wait(10_000)).toEqual([
      '1: no_quorum: S3 did not contribute to the round in time; nothing was decided',
    ]);
    expect(home.transfer('a', '150 to S3', { short: 'reject' })).toEqual(['round 2']); // the id is free again
  });

  test('holds up nobody who did not name the silent one: those go on without it, as ever', () => {
    const home = connected({ accounts });
    home.transfer('a', '150 to S3', all);
    home.transfer('b', '150 to S3', { from: 'A1', short: 'reject' });
    home.promise('S2');
    expect(home.wait(499)).toEqual([]);
    expect(home.wait(1)).toEqual(['round 2']); // it began after b was asked for
    home.promise('S2');
    expect(home.wait(500)).toEqual(['write outcome b rejected', '2: rejected', 'round 3']);
    home.promise('S2');
    expect(home.wait(8999)).toEqual([]);
    expect(home.wait(1)).toEqual(['1: no_quorum: S3 did not contribute to the round in time; nothing was decided']);
  });

  test('that waits for a silent one is no lack of a majority to those who come meanwhile', () => {
    const home = connected({ accounts });
    home.transfer('a', '150 to S3', all);
    home.promise('S2');
    home.wait(5000);
    home.transfer('b', '150 to S3', { from: 'A1', short: 'reject' });
    expect(home.wait(499)).toEqual([]);
    expect(home.wait(1)).toEqual(['round 2']);
    home.promise('S2');
    expect(home.wait(500)).toContain('2: rejected');
    expect(home.last).toMatchObject({
      outcome: { reason: 'insufficient funds: A1 holds 100, 150 needed; the round did not hear from S3' },
    });
  });

  test('is decided by no lack of a majority: a slow machine must not change what happens', () => {
    const home = connected({ accounts });
    home.transfer('a', '150 to S3', { ...all, short: 'reject' });
    home.transfer('b', '150 to S3', { from: 'A1', short: 'reject' });
    expect(home.wait(2000)).toEqual(['write outcome b rejected', '2: rejected', 'round 2']);
    expect(home.last).toMatchObject({ outcome: { reason: expect.stringContaining('no majority answered') } });
    home.wait(7000);
    home.promise('S2');
    home.promise('S3', transfer('z', '50 to S1', 'S3'));
    expect(home.accept('S2')).toContain('1: consensus 1');
  });

  test('waits for a server that does answer, but too late for others, with every second round', () => {
    const home = connected({ accounts });
    home.transfer('a', '150 to S3', all);
    home.transfer('b', '150 to S3', { from: 'A1', short: 'reject' });
    home.promise('S2');
    expect(home.wait(500)).toEqual(['round 2']);
    const late = { accepted: undefined, log: [], more: false, wants: false, asked: 0 };
    home.deliver('S3', { type: 'promise', ballot: { round: 1, server: 'S1' }, height: 1, ...late });
    home.promise('S2');
    expect(home.wait(700)).toEqual([]);
    home.promise('S3', transfer('z', '50 to S1', 'S3'));
    expect(home.accept('S2')).toEqual(expect.arrayContaining(['1: consensus 1', '2: rejected']));
  });

  test('fails nobody who named others: those have a round without the silent one', () => {
    const home = connected({ accounts });
    home.transfer('a', '150 to S3', all);
    home.transfer('b', '150 to S3', { from: 'A1', short: 'reject', gather: ['S1', 'S2'] });
    home.promise('S2');
    expect(home.wait(10_000)).toEqual([expect.stringContaining('1: no_quorum: S3 did not'), 'round 2']);
    expect(home.promise('S2')).toContain('2: rejected');
  });

  test('gathers for the others who is in reach, too', () => {
    const home = connected({ accounts });
    home.transfer('a', '150 to S3', { gather: ['S1', 'S2'], short: 'reject' });
    home.transfer('b', '150 to S3', { from: 'A1' });
    home.promise('S2');
    home.promise('S3', transfer('z', '50 to A1', 'S3'));
    expect(home.accept('S2')).toEqual(expect.arrayContaining(['1: rejected', '2: consensus 1']));
  });

  test('is none when it names too few for a majority: pending or rejected, at once', () => {
    const home = connected();
    expect(home.transfer('a', '150 to S3', { gather: ['S1', 'S1'] })).toEqual(['write queue a', '1: pending']);
    expect(home.last).toMatchObject({
      outcome: { reason: 'no majority: too few servers to gather from, 2 of 3 needed' },
    });
    expect(home.transfer('b', '150 to S3', { gather: ['S2'], short: 'reject' }).at(-1)).toBe('2: rejected');
  });

  test('with too few named spoils nothing for those who wait for a real round', () => {
    const home = connected();
    expect(home.transfer('a', '150 to S3', { short: 'reject' })).toEqual(['round 1']);
    expect(home.transfer('b', '150 to S3', { short: 'reject', gather: ['S2'] })).toEqual([]);
    home.promise('S2');
    expect(home.promise('S3')).toEqual(['write outcome a rejected, outcome b rejected', '1: rejected', '2: rejected']);
  });

  test('with too few named, a committed transfer waits for a majority all the same', () => {
    const home = connected();
    home.transfer('a', '10 to S3', { durability: 'committed', gather: ['S1'] });
    home.promise('S2');
    home.promise('S3');
    expect(home.accept('S2').at(-1)).toBe('1: local 1 committed');
  });

  test('is refused when it names a stranger', () => {
    expect(connected().transfer('a', '150 to S3', { gather: ['S1', 'S2', 'S9'] })).toEqual([
      '1: unknown_server: gather: there is no server "S9"',
    ]);
  });
});
