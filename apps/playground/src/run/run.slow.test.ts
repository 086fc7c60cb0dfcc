import { describe, expect, test } from '@jest/globals';
import { randomRun } from '../../test/random-run.js';
import { answerAt, heights, lastFrame, messagesOf, perform, row, transfer, write } from '../../test/reading.js';
import { Run } from './run.js';
import { limits, serverCounts, startTime, systemNames, type Action, type Setup, type SystemName } from './script.js';
import { traceOf } from './trace.js';

const start = (system: SystemName, servers: Setup['servers'] = 3) => new Run({ system, servers, seed: 1 });
const submit = (server: string, command: string): Action => ({ type: 'submit', server, command });

describe.each(systemNames)('a run of %s', (system) => {
  test.each(serverCounts)('begins at rest, and serves at once, with %i servers', async (servers) => {
    const run = start(system, servers);
    await run.advance(startTime + 1_000);
    expect(run.recording.track(false).marks).toHaveLength(1);
    const request = { bank: transfer('S1', 'S2', 150), tokens: write('abc'), 'multi-paxos': submit('S1', 'a') }[system];
    await perform(run, [request]);
    expect(answerAt(lastFrame(run), 'S1')).toMatch(/^(pending: insufficient funds|written|committed)/);
  });

  test.each([1, 2, 3])('with honest disks breaks no invariant, and is replayed exactly (seed %i)', async (seed) => {
    const run = await randomRun(system, seed);
    expect(run.violation).toBeUndefined();
    expect(lastFrame(run).checks.filter(({ count }) => count === 0)).toEqual([]);
    expect(traceOf(await Run.replay(run.script))).toBe(traceOf(run));
  });

  test('(large) with honest disks breaks no invariant in 300 more seeds', async () => {
    for (let seed = 4; seed < 304; seed++)
      expect([seed, (await randomRun(system, seed)).violation]).toEqual([seed, undefined]);
  });

  test('has a branch that is the same up to its time, and knows nothing of what came later', async () => {
    const run = await randomRun(system, 4);
    const time = run.script.actions[10]!.at + 1;
    const branch = await run.branch(time);
    const sent = ({ recording }: Run) =>
      recording.messages.filter(({ sentAt }) => sentAt <= time).map(({ sentAt, type }) => [sentAt, type]);
    expect(sent(branch)).toEqual(sent(run));
    expect(lastFrame(branch).servers).toEqual(run.recording.frameAt(time).servers);
    expect(branch.script.actions).toEqual(run.script.actions.filter(({ at }) => at <= time));
  });
});

describe('a message in flight', () => {
  /** S1 has sent a prepare to S2. */
  async function preparing() {
    const run = await perform(start('bank'), [transfer('S1', 'S2', 150)], 5);
    return { run, prepare: messagesOf(run, 'prepare')[0]! };
  }

  test('is not handled if it is dropped', async () => {
    const { run, prepare } = await preparing();
    await perform(run, [{ type: 'drop', message: prepare.id }], 50);
    expect(prepare.end).toMatchObject({ isLost: true, sentence: expect.stringContaining('dropped') });
    expect(row(lastFrame(run), 'Promised')).toEqual(['(1, S1)', '', '(1, S1)']);
  });

  test('arrives 100 ms later for each delay, and stays in view meanwhile', async () => {
    const { run, prepare } = await preparing();
    const { due } = prepare.legs[0]!;
    await perform(
      run,
      [
        { type: 'delay', message: prepare.id },
        { type: 'delay', message: prepare.id },
      ],
      1,
    );
    await run.advance(due + 300);
    expect(prepare.end!.time).toBeCloseTo(due + 200);
    expect(run.recording.track(false).messagesIn(due + 150, due + 150)).toEqual([prepare]);
  });

  test('is handled twice if it is duplicated', async () => {
    const { run, prepare } = await preparing();
    await perform(run, [{ type: 'duplicate', message: prepare.id }]);
    const copy = run.recording.messages.find(({ copyOf }) => copyOf === prepare.id)!;
    expect([prepare.end!.isLost, copy.end!.isLost, copy.end!.time > prepare.end!.time]).toEqual([false, false, true]);
  });

  test('waits in a paused server until that resumes', async () => {
    const { run, prepare } = await preparing();
    await perform(run, [{ type: 'pause', server: 'S2' }], 50);
    expect([prepare.landedAt !== undefined, prepare.end]).toEqual([true, undefined]);
    await perform(run, [{ type: 'resume', server: 'S2' }]);
    expect(prepare.end!.sentence).toMatch(/^S2 promised/);
  });

  test('is lost with a paused server that crashes', async () => {
    const { run, prepare } = await preparing();
    await perform(
      run,
      [
        { type: 'pause', server: 'S2' },
        { type: 'crash', server: 'S2' },
      ],
      50,
    );
    expect(prepare.end!.sentence).toBe('It was lost, because S2 went down before handling it.');
  });
});

describe('a client', () => {
  test('hears nothing from a silent server, although that has paid', async () => {
    const run = await perform(start('bank'), [{ type: 'silence', server: 'S1' }, transfer('S1', 'S2', 10)]);
    expect([answerAt(lastFrame(run), 'S1'), row(lastFrame(run), 'Local log')[0]]).toEqual([
      'no answer, because S1 is silent',
      'S1 → S2: 10',
    ]);
  });

  test('does not learn the outcome if its server crashes', async () => {
    const run = await perform(start('multi-paxos'), [submit('S1', 'a'), { type: 'crash', server: 'S1' }], 1);
    await perform(run, [{ type: 'restart', server: 'S1' }], 2_000);
    expect([answerAt(lastFrame(run), 'S1'), heights(lastFrame(run))]).toEqual([
      'outcome unknown, because S1 went down',
      [1, 1, 1],
    ]);
  });

  test.each<[SystemName, Action, string, string]>([
    ['bank', transfer('S1', 'S1', 5), 'S1', 'S1 cannot pay itself'],
    ['bank', transfer('S1', 'S2', 0), 'S1', 'must be a whole number of at least 1'],
    ['tokens', write('abc', 'S2'), 'S2', 'is written, created and dropped at S1, not at S2'],
    ['tokens', write('abc', 'S1', '18446744073709551615'), 'S1', 'at most 1,000 numbers'],
    ['tokens', { type: 'read', server: 'S3', token: '102' }, 'S3', 'was never written'],
  ])('of %s gets the refusal of %j', async (system, action, server, refusal) => {
    expect(answerAt(lastFrame(await perform(start(system), [action])), server)).toContain(refusal);
  });
});

test.each<[Action, string]>([
  [transfer('S1', 'S2', '1.5'), 'must be a whole number'],
  [transfer('S1', 'S2', '9'.repeat(41)), 'at most 40 characters'],
  [transfer('S9', 'S2', 1), 'no account S9'],
  [transfer('S3', 'S2', 1), 'S3 is down'],
  [submit('S1', 'a'), 'The bank cannot do that'],
  [{ type: 'play-set' }, 'The bank cannot do that'],
  [{ type: 'crash', server: 'S3' }, 'S3 is down'],
  [{ type: 'crash', server: 'S7' }, 'no server S7'],
  [{ type: 'restart', server: 'S1' }, 'S1 is not down'],
  [{ type: 'resume', server: 'S1' }, 'S1 is not paused'],
  [{ type: 'cut', server: 'S1', peer: 'S1' }, 'two different servers'],
  [{ type: 'split', group: ['S1', 'S2', 'S3'] }, 'a server on each side'],
  [{ type: 'drop', message: 99 }, 'not in flight'],
])('the action %j is refused, and leaves no trace', async (action, refusal) => {
  const run = await perform(start('bank'), [{ type: 'crash', server: 'S3' }]);
  await expect(run.act(action)).rejects.toThrow(refusal);
  await perform(run, [transfer('S1', 'S2', 150)]);
  expect(traceOf(await Run.replay(run.script))).toBe(traceOf(run));
});

describe('a disk that lies', () => {
  const lie = (server: string): Action => ({ type: 'lie', server });
  const reboot = (server: string): Action[] => [
    { type: 'crash', server },
    { type: 'restart', server },
  ];

  test('does no harm if it becomes honest before the crash', async () => {
    const run = await perform(start('bank'), [
      lie('S1'),
      transfer('S1', 'S2', 5),
      { type: 'confess', server: 'S1' },
      ...reboot('S1'),
    ]);
    expect([run.violation, row(lastFrame(run), 'Local log')[0]]).toEqual([undefined, 'S1 → S2: 5']);
  });

  test('makes a register show less than it has acknowledged', async () => {
    const run = await perform(start('tokens'), [
      lie('S3'),
      write('abc'),
      ...reboot('S3'),
      { type: 'read', server: 'S2', token: '101' },
    ]);
    expect(run.violation).toMatchObject({ server: 'S3', what: 'S3 shows token/101 at nothing and acknowledged 1' });
    await expect(run.act({ type: 'heal' })).rejects.toThrow('has ended in a violation');
  });

  test('makes Multi-Paxos commit two blocks at one height', async () => {
    const forgetting = [
      lie('S2'),
      { type: 'crash', server: 'S1' } as const,
      submit('S3', 'a'),
      { type: 'crash', server: 'S3' } as const,
    ];
    const run = await perform(
      start('multi-paxos'),
      [...forgetting, ...reboot('S2'), { type: 'restart', server: 'S1' }, submit('S1', 'b')],
      1_500,
    );
    expect(run.violation).toMatchObject({
      check: 'All servers commit the same block at each height',
      what: expect.stringContaining('"b" at height 1'),
    });
  });
});

describe('a run that is too long', () => {
  test('ends at the limit of events, where it can still be shared (large)', async () => {
    const run = start('multi-paxos', 7);
    await run.advance(1e12);
    expect(run.events - limits.events).toBeLessThan(10);
    await expect(run.act({ type: 'heal' })).rejects.toThrow('at most 200,000 events');
    expect((await Run.replay(run.script)).recording.fingerprint).toBe(run.recording.fingerprint);
  });

  test('is refused at the limit of actions', async () => {
    const run = await perform(
      start('tokens'),
      Array<Action>(limits.actions).fill({ type: 'silence', server: 'S1' }),
      0,
    );
    await expect(run.act({ type: 'unsilence', server: 'S1' })).rejects.toThrow('at most 1,000 actions');
  });
});
