import { deflateSync } from 'node:zlib';
import { describe, expect, test } from '@jest/globals';
import { answerAt, transfer } from '../../test/reading.js';
import { writeAddress } from '../run/address.js';
import { startTime } from '../run/script.js';
import { traceOf } from '../run/trace.js';
import { Player, shownMessage } from './player.js';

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
    for (const { time, message } of player.getState().lesson!.moments!.slice(1)) {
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
    expect(await writeAddress(player.address)).toBe('#lesson=3&at=1600');
    expect(await opened('#lesson=3&at=1600')).toMatchObject({ lesson: { number: 3 }, cursor: 1_600 });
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
    ['a later format', holding({}, 2), 'a later version of Synod'],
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
  ])('with %s is refused, and the present run stays', async (_, address, refusal) => {
    expect(await opened(address)).toMatchObject({
      notice: { kind: 'error', text: expect.stringContaining(refusal) },
      lesson: { number: 1 },
    });
  });
});
