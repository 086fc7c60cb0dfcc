import { expect, test } from '@jest/globals';
import { perform } from '../../test/reading.js';
import { randomRun } from '../../test/random-run.js';
import { firstRound } from '../lessons/first-lesson.js';
import { recordLesson } from '../lessons/lesson.js';
import { Run } from '../run/run.js';
import { systemNames } from '../run/script.js';
import { arrowOf, badgeRadius, layOut, placeBadges, placeLabels } from './diagram-layout.js';

/** The diagram of a run at a moment, with a message as the one that is shown. */
function draw({ recording }: Run, cursor: number, zoom = 1, shown?: number) {
  const track = recording.track(false);
  const servers = recording.frames[0]!.servers.map(({ id }) => id);
  const first = Math.max(0, track.positionOf(cursor) - 80 / zoom);
  const layout = layOut({ width: 440, height: 250, first, zoom }, track, cursor, servers);
  const arrows = track.messagesIn(layout.since, layout.until).map((message) => arrowOf(message, layout, cursor));
  const labels = placeLabels(recording.incidentsIn(layout.since, layout.until), layout);
  return { layout, arrows, labels, badges: placeBadges(arrows, labels, layout, recording.message(shown ?? 0)) };
}

test.each(systemNames)(
  'in a random run of %s, a loss is on its receiver’s lane, and a badge touches no lane and no other',
  async (system) => {
    const run = await randomRun(system, 3);
    const seen = { crosses: 0, badges: 0 };
    const faults: string[] = [];
    for (const { time, message } of run.recording.track(false).stops.filter((_, index) => index % 5 === 0)) {
      const { layout, arrows, badges } = draw(run, time, 1, message?.id);
      const lost = arrows.filter(({ cross }) => cross);
      const places = [...badges.values()];
      seen.crosses += lost.length;
      seen.badges += places.length;
      if (lost.some((arrow) => arrow.cross!.y !== layout.y(arrow.message.to))) faults.push(`${time}: a cross`);
      for (const [index, { x, y }] of places.entries()) {
        if (layout.servers.some((server) => Math.abs(layout.y(server) - y) < badgeRadius))
          faults.push(`${time}: on a lane`);
        if (places.slice(0, index).some((other) => Math.hypot(other.x - x, other.y - y) < 2 * badgeRadius))
          faults.push(`${time}: a heap`);
      }
    }
    expect(faults).toEqual([]);
    expect(Math.min(seen.crosses, seen.badges)).toBeGreaterThan(0);
  },
);

test('a message of a crowded election that has no badge gets one when it is shown, and zooming in makes room for more', async () => {
  const run = new Run({ system: 'multi-paxos', servers: 7, seed: 1 });
  const leader = run.recording.frames[0]!.servers.find(({ role }) => role === 'leader')!.id;
  await perform(run, [{ type: 'crash', server: leader }], 2_000);
  const cursor = run.recording.messages.find(({ type }) => type === 'prepare')!.sentAt;
  const { arrows, badges } = draw(run, cursor);
  const { message } = arrows.find(
    (arrow) => arrow.message.end!.time < cursor && !arrow.cross && !badges.has(arrow.message),
  )!;
  expect(draw(run, cursor, 1, message.id).badges.has(message)).toBe(true);
  expect(draw(run, cursor, 2).badges.size).toBeGreaterThan(badges.size);
});

test('the label of a block stands before that of the payment that needed it', async () => {
  const { run, moments } = await recordLesson(firstRound);
  const { labels } = draw(run, moments.find(({ title }) => title === 'The block is committed')!.time);
  const leftOf = (text: string) => labels.find((each) => each.incident.server === 'S1' && each.text === text)!.start!.x;
  expect(leftOf('block 1')).toBeLessThan(leftOf('paid'));
});
