import { deflateSync } from 'node:zlib';
import { describe, expect, test } from '@jest/globals';
import { answerAt, heights, row, transfer } from '../../test/reading.js';
import { writeAddress } from '../run/address.js';
import { serverCounts, startTime, type Action } from '../run/script.js';
import { traceOf } from '../run/trace.js';
import { adviceFor } from './advice.js';
import { Player, shownMessage, type PlayerState } from './player.js';

const setup = { system: 'bank', servers: 3, seed: 1 } as const;

async function playToRest(player: Player, frameMs = 100): Promise<Player> {
  while (player.getState().motion === 'playing') await player.tick(frameMs);
  return player;
}

/** A paused player, on whose bank S1 has just become short. */
async function beforeRound(): Promise<Player> {
  const player = await Player.create();
  await player.openSetup(setup);
  player.pause();
  await player.act(transfer('S2', 'S1', 60));
  await player.act(transfer('S1', 'S2', 150));
  return player;
}

async function afterRound(): Promise<Player> {
  const player = await beforeRound();
  player.play();
  return playToRest(player);
}

const shown = (player: Player) => player.getState().run.recording.frameAt(player.getState().cursor);

describe('time', () => {
  test('halts at each stop of a lesson, even if a frame is late', async () => {
    const player = await Player.create();
    player.setSpeed(32);
    for (const { time, message } of player.getState().lesson.moments!.slice(1)) {
      await player.nextMoment();
      expect((await playToRest(player, 10_000)).getState()).toMatchObject({ cursor: time, picked: message });
    }
  });

  test('steps by one message that is no heartbeat, and back through the same moments', async () => {
    const player = await beforeRound();
    const seen = [];
    for (let step = 0; step < 10; step++) {
      await player.stepForward();
      seen.push({ cursor: player.getState().cursor, type: shownMessage(player.getState())!.type });
    }
    expect(seen.map(({ type }) => type)).toEqual(
      ['prepare', 'promise', 'accept', 'accepted', 'commit'].flatMap((type) => [type, type]),
    );
    const { run } = player.getState();
    const { events } = run;
    for (const { cursor } of seen.toReversed()) {
      expect(player.getState().cursor).toBe(cursor);
      await player.stepBack();
    }
    expect([player.getState().run === run, run.events]).toEqual([true, events]);
  });

  test('steps through heartbeats only if they are shown', async () => {
    const player = await afterRound();
    await player.stepForward();
    expect(player.getState().notice!.text).toContain('No further message');
    player.showHeartbeats(true);
    await player.stepForward();
    expect(shownMessage(player.getState())!.type).toBe('status');
  });

  test('gives the same run however it is played', async () => {
    const [smooth, jumping] = [await afterRound(), await beforeRound()];
    jumping.play();
    while (jumping.getState().motion === 'playing') await jumping.jump();
    const runs = [smooth.getState().run, jumping.getState().run];
    for (const run of runs) await run.advance(startTime + 10_000);
    expect(traceOf(runs[0]!)).toBe(traceOf(runs[1]!));
  });

  test('rests at the same moment before a retry, however long the frames take', async () => {
    const cursors = new Set<number>();
    for (const frameMs of [16, 90, 100]) {
      const player = await Player.create();
      await player.openSetup(setup);
      player.setSpeed(32);
      for (const action of [transfer('S1', 'S2', 150), transfer('S2', 'S3', 10), transfer('S2', 'S1', 60)]) {
        await player.act(action);
        await playToRest(player, frameMs);
      }
      expect(timerAt(player, 'S1')!.purpose).toBe('retry');
      cursors.add(player.getState().cursor);
    }
    expect(cursors.size).toBe(1);
  });

  test('rests when nothing happens, and the next action starts it, unless a person has paused it', async () => {
    const player = await afterRound();
    expect(player.getState().motion).toBe('resting');
    await player.act(transfer('S3', 'S1', 1));
    expect(player.getState().motion).toBe('playing');
    player.pause();
    await player.act(transfer('S3', 'S1', 1));
    expect(player.getState().motion).toBe('paused');
  });
});

const timerAt = (player: Player, server: string) =>
  player.getState().run.recording.timerAt(server, player.getState().cursor).timer;

/** A player at rest, on whose bank these actions were done one after the other. */
async function afterActions(...actions: Action[]): Promise<Player> {
  const player = await Player.create();
  await player.openSetup(setup);
  for (const action of actions) {
    await player.act(action);
    await playToRest(player);
  }
  return player;
}

describe('a timer', () => {
  test('shows the retry of a transfer that has become payable, and a jump to it pays', async () => {
    const player = await afterActions(transfer('S1', 'S2', 150), transfer('S2', 'S3', 10), transfer('S2', 'S1', 60));
    expect([row(shown(player), 'Pending')[0], timerAt(player, 'S1')!.purpose, timerAt(player, 'S2')!.purpose]).toEqual([
      'S1 → S2: 150',
      'retry',
      'heartbeat',
    ]);
    const { dueAt } = timerAt(player, 'S1')!;
    await player.jumpTo(dueAt);
    await playToRest(player);
    expect(
      player.getState().run.recording.messages.findLast(({ type }) => type === 'prepare')!.sentAt - dueAt,
    ).toBeLessThan(100);
    expect(answerAt(shown(player), 'S1')).toBe('paid after waiting for money');
  });

  test('shows the election timeout of a follower, none while it is down, and a whole one after its restart', async () => {
    const player = await Player.create();
    await player.openSetup({ ...setup, system: 'multi-paxos' });
    expect(['S1', 'S2', 'S3'].map((server) => timerAt(player, server)!.purpose)).toEqual([
      'election',
      'election',
      'heartbeat',
    ]);
    await player.act({ type: 'crash', server: 'S1' });
    expect(timerAt(player, 'S1')).toBeUndefined();
    await player.act({ type: 'restart', server: 'S1' });
    await playToRest(player);
    const waitMs = timerAt(player, 'S1')!.dueAt - player.getState().cursor;
    expect([waitMs > 400, waitMs < 1_000]).toEqual([true, true]);
  });

  test('does not jump past a stop of a lesson', async () => {
    const player = await Player.create();
    await player.openLesson(1);
    await player.jumpTo(startTime + 5_000);
    expect(player.getState()).toMatchObject({ cursor: player.getState().lesson.moments![1]!.time, motion: 'resting' });
  });
});

describe('a pending transfer', () => {
  const withdrawalAt = (player: Player) => shown(player).servers[0]!.disk.fields.Pending![0]!.withdrawal!;

  test('can be withdrawn, once, which frees the one behind it and survives sharing', async () => {
    const player = await afterActions(transfer('S1', 'S2', 150), transfer('S1', 'S3', 20));
    const withdrawal = withdrawalAt(player);
    await player.act(withdrawal);
    await playToRest(player);
    expect(shown(player).servers[0]!.calls.map(({ answer }) => answer)).toEqual([
      'not paid, because it was withdrawn',
      'paid after waiting for money',
      'withdrawn',
    ]);
    expect([row(shown(player), 'Pending')[0], timerAt(player, 'S1')!.purpose]).toEqual(['', 'heartbeat']);
    await player.act(withdrawal);
    expect(player.getState().notice!.text).toBe('That transfer is not pending.');
    const other = await Player.create();
    await other.openAddress(await writeAddress(player.address));
    expect(traceOf(other.getState().run)).toBe(traceOf(player.getState().run));
  });

  test('of a file is shown as rejected once it is withdrawn', async () => {
    const player = await Player.create();
    await player.openFiles([new File(['1,"(S1, S2, 150)","[S1, S2, S3, S4, S5]"'], 'short.csv')]);
    await player.playAllSets();
    await player.act(withdrawalAt(player));
    expect(shown(await playToRest(player)).sets[0]!.transfers).toMatchObject([
      { status: 'rejected', reason: 'withdrawn' },
    ]);
  });
});

test.each(serverCounts)('the advice for a new bank of %i servers leads to a committed block', async (servers) => {
  const player = await Player.create();
  await player.openSetup({ ...setup, servers });
  const advice = () => adviceFor(player.getState().run.script);
  while (advice()) {
    await player.act(advice()!.transfer);
    await playToRest(player);
  }
  expect([heights(shown(player)), answerAt(shown(player), 'S1')]).toEqual([
    Array(servers).fill(1),
    'paid after a round',
  ]);
});

describe('a lesson', () => {
  test.each<[string, (player: Player) => Promise<void>]>([
    ['an action', (player) => player.act({ type: 'crash', server: 'S2' })],
    ['a new run', (player) => player.openSetup({ ...setup, system: 'tokens' })],
    ['another lesson', (player) => player.openLesson(5)],
    ['a file', (player) => player.openFiles([new File(['1,"(S1, S2, 1)","[S1]"'], 'a.csv')])],
  ])('that was left for %s opens again where it was', async (_, leave) => {
    const player = await Player.create();
    await player.openLesson(3);
    await player.seek(player.getState().lesson.moments![2]!.time);
    await player.stepForward();
    const before = player.address;
    await leave(player);
    expect(player.address).not.toEqual(before);
    await player.openLesson(3);
    expect(player.address).toEqual(before);
  });

  test('leads on to the next after its last stop, and back from its first', async () => {
    const player = await Player.create();
    const { time } = player.getState().lesson.moments!.at(-1)!;
    await player.seek(time);
    await player.nextMoment();
    expect(player.getState()).toMatchObject({ lesson: { number: 1 }, cursor: startTime });
    await player.previousMoment();
    expect(player.getState()).toMatchObject({ lesson: { number: 9 }, cursor: time });
  });
});

describe('a new run', () => {
  const file = new File(['1,"(S1, S2, 1)","[S1]"'], 'a.csv');
  const reset = 'The switch “an acceptor ignores its promise” is reset, so that rule is on again.';

  test.each<[string, (player: Player) => Promise<void>, string | undefined]>([
    ['of another system says that it resets', (player) => player.openSetup({ ...setup, system: 'tokens' }), reset],
    ['of a file says that it resets', (player) => player.openFiles([file]), reset],
    ['says nothing if it keeps', (player) => player.openSetup(player.getState().run.setup), undefined],
  ])('%s a switch', async (_, begin, notice) => {
    const player = await Player.create();
    await player.openSetup({ ...setup, rulesOff: ['keep-promise'] });
    await begin(player);
    expect(player.getState().notice?.text).toBe(notice);
  });

  test.each([1, 1_000])('does not begin from a dropped trace of %i times the usual size', async (times) => {
    const player = await afterRound();
    const { run } = player.getState();
    await player.openFiles([new File([traceOf(run).repeat(times)], 'trace.txt')]);
    expect(player.getState().notice?.text).toMatch(/^trace.txt is a saved trace.* Only links replay a run/);
    expect(player.getState().run).toBe(run);
  });
});

describe('an action in the past', () => {
  test('begins another future', async () => {
    const player = await afterRound();
    expect(answerAt(shown(player), 'S1')).toBe('paid after a round');
    await player.seek(startTime + 5);
    await player.act({ type: 'crash', server: 'S2' });
    player.play();
    expect(answerAt(shown(await playToRest(player)), 'S1')).toMatch(/^pending/);
  });

  test('keeps the recorded future if it is refused', async () => {
    const player = await afterRound();
    const { run } = player.getState();
    await player.rewind();
    await player.act({ type: 'restart', server: 'S1' });
    expect(player.getState()).toMatchObject({ cursor: startTime, notice: { text: 'S1 is not down.' }, isBusy: false });
    expect(player.getState().run).toBe(run);
  });

  test('can drop a message that has already arrived', async () => {
    const player = await afterRound();
    const { id } = player.getState().run.recording.messages.find(({ type }) => type === 'accept')!;
    await player.act({ type: 'drop', message: id });
    expect(shownMessage(player.getState())).toMatchObject({ id, type: 'accept', end: { isLost: true } });
  });
});

describe('an address', () => {
  const opened = async (address: string) => {
    const player = await Player.create();
    await player.openAddress(address);
    return player.getState();
  };
  const packed = (text: string) => `#run=${deflateSync(text).toString('base64url')}`;
  const holding = (script: object, format = 1) =>
    packed(JSON.stringify({ format, fingerprint: 0, script: { setup, actions: [], end: 0, ...script } }));

  test('opens the same run at the same moment, with its future, also from another place and after a mail has wrapped it', async () => {
    const player = await afterRound();
    await player.seek(startTime + 20);
    player.showHeartbeats(true);
    player.pick(2);
    const hash = await writeAddress(player.address);
    const state = await opened(`file:///elsewhere/page.html${hash.replace(/.{60}/g, '$&\r\n')}`);
    expect(state).toMatchObject({ cursor: startTime + 20, showsHeartbeats: true, picked: 2, notice: undefined });
    expect(traceOf(state.run)).toBe(traceOf(player.getState().run));
  });

  test('of a lesson names only the lesson and the moment', async () => {
    const player = await Player.create();
    await player.openLesson(3);
    await player.seek(1_600);
    expect(await writeAddress(player.address)).toBe('#lesson=dying-proposer&at=1600');
    for (const address of ['#lesson=dying-proposer&at=1600', '#lesson=3&at=1600'])
      expect(await opened(address)).toMatchObject({ lesson: { number: 3 }, cursor: 1_600 });
  });

  test('by the number of a lesson that has since got more stops shows what it showed before them', async () => {
    const formerEnd = 1817.4847618302376;
    const atFormerEnd = await opened(`#lesson=11&at=${formerEnd}`);
    expect(atFormerEnd.lesson.moments![5]).toMatchObject({
      time: formerEnd,
      title: 'The old leader follows the new one',
    });
    const pausedIn = ({ run, cursor }: PlayerState) =>
      run.recording.frameAt(cursor).servers.filter(({ state }) => state === 'paused').length;
    expect(pausedIn(await opened('#lesson=11&at=2500'))).toBe(0);
    expect(pausedIn(await opened('#lesson=isolated-leader&at=2500'))).toBe(1);
  });

  test('is refused wherever the run in it is cut off', async () => {
    const hash = await writeAddress((await afterRound()).address);
    const player = await Player.create();
    for (let length = 2; length < hash.length - 1; length += 7) {
      await player.openAddress(hash.slice(0, length));
      expect([length, player.getState().notice?.text]).toEqual([
        length,
        expect.stringMatching(/^This address cannot be opened/),
      ]);
    }
  });

  test('says so if its replay is not the run that was shared', async () => {
    expect((await opened(holding({ end: 3_000 }))).notice!.text).toContain('differs from the one that was shared');
  });

  const heal = { type: 'heal' };
  test.each([
    ['an unknown lesson', '#lesson=99', 'There is no lesson 99'],
    ['a moment that is no number', '#lesson=1&at=soon', 'field "at" is not a number'],
    ['no JSON', packed('<script>'), 'damaged or cut short'],
    ['a later format', holding({}, 3), 'a later version of Synod'],
    ['too many servers', holding({ setup: { ...setup, servers: 1e9 } }), 'not valid at "script.setup.servers"'],
    [
      'an unknown action',
      holding({ actions: [{ at: 1_600, action: { type: '__proto__' } }] }),
      'not valid at "script.actions.0.action"',
    ],
    [
      'an impossible action',
      holding({ actions: [{ at: 1_600, action: heal }] }),
      'Action 1 (heal) cannot be replayed. No link is cut.',
    ],
    ['an action before the start', holding({ actions: [{ at: -1, action: heal }] }), 'out of order'],
    [
      'a bad file',
      holding({ setup: { ...setup, file: { name: 'a.csv', text: '1,"(S1,S9,1)","[S1]"' } } }),
      'a.csv: invalid transaction file',
    ],
    ['too many actions', holding({ actions: Array(1_001).fill({ at: 1_600, action: heal }) }), 'at most 1,000 actions'],
    ['too many events', holding({ end: 1e300 }), 'at most 200,000 events'],
    ['what unpacks to 100 MB', packed(' '.repeat(1e8)), 'larger than the limit of 4 MiB'],
  ])('with %s is refused, and the present run stays (large)', async (_, address, refusal) => {
    expect(await opened(address)).toMatchObject({
      notice: { kind: 'error', text: expect.stringContaining(refusal) },
      lesson: { number: 9 },
    });
  });
});
