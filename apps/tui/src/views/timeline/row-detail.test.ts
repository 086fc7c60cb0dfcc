import { describe, expect, test } from '@jest/globals';
import type { TracedMessage } from '@synod/kernel';
import { after, freshBank, noonMs } from '../../../test/bank.js';
import { small, viewFrame } from '../../../test/frame.js';
import type { Model } from '../../model/model.js';
import { freshView, type ViewState } from '../view.js';
import { timelineJson } from './timeline-json.js';
import { views } from '../views.js';
import { timelineView } from './timeline.js';

const size = { ...small, rows: small.rows - 4 };
const show = (model: Model, state: Partial<ViewState> = {}, on = size) => viewFrame('timeline', model, state, on);
const traced = (model: Model, ...messages: readonly TracedMessage[]) =>
  after(model, { type: 'messages', messages, missed: 0 });
const opened = (model: Model, state: ViewState = freshView): ViewState => timelineView.open!(model, state)!;

/** Both ends of a message. */
function both(ms: number, changes: Partial<TracedMessage>): TracedMessage[] {
  const { reaction, ...shared } = { from: 'S1', to: 'S2', type: 'accept', subject: 'height 1', ...changes };
  const timeUs = (noonMs + ms) * 1000;
  return [
    { ...shared, timeUs, sent: true },
    { ...shared, timeUs: timeUs + 500, sent: false, reaction },
  ];
}

describe('an opened row', () => {
  const contents = ['height 1', 'block 1: 1 entry'];
  const round = traced(
    freshBank(),
    ...both(0, { type: 'promise', from: 'S2', to: 'S1', contents: ['log of S2'], reaction: 'S1 waited.' }),
    ...both(0, { type: 'promise', from: 'S3', to: 'S1', contents: ['log of S3'], reaction: 'S1 proposed.' }),
    ...both(2, { contents, reaction: 'S2 accepted.' }),
    ...both(2, { to: 'S3', contents, reaction: 'S3 refused.' }),
  );

  test('shows shared contents once, and what each receiver did', () => {
    expect(show(round, opened(round)).split('\n').slice(1)).toEqual([
      'height 1',
      '  block 1: 1 entry',
      '',
      'accept S1 → S2  0.5 ms',
      '  S2 accepted.',
      'accept S1 → S3  0.5 ms',
      '  S3 refused.',
    ]);
  });

  test('shows different contents with their own arrows, and is reached from its neighbour', () => {
    const earlier = timelineView.sideways!(round, opened(round), -1);
    expect(show(round, earlier)).toMatch(/S2 → S1.*\n {2}log of S2\n {2}S1 waited.\n.*S3 → S1.*\n {2}log of S3\n/);
  });

  test('tells replies in the order of their arrival', () => {
    const [sent, received] = both(0, { type: 'promise', from: 'S2', to: 'S1', reaction: 'Second.' });
    const quick = both(1, { type: 'promise', from: 'S3', to: 'S1', reaction: 'First.' });
    const model = traced(freshBank(), sent!, ...quick, { ...received!, timeUs: received!.timeUs + 9_000 });
    expect(show(model, opened(model))).toMatch(/First[^]*Second/);
  });

  test('stays while new messages arrive', () => {
    const state = opened(round);
    expect(show(traced(round, ...both(9, { type: 'commit' })), state)).toBe(show(round, state));
  });

  test('scrolls to its last line on a low screen', () => {
    const low = { ...size, rows: 4 };
    expect(show(round, views.timeline.move(round, opened(round), 'last', low), low)).toMatch(/S3 refused\.$/);
  });

  test('can be each of several arrows that have the same time', () => {
    const zoomed = { ...freshView, zoom: 1 };
    const above = timelineView.move(round, zoomed, -1, size);
    expect(show(round, opened(round, zoomed))).toContain('S3 refused.');
    expect(show(round, opened(round, above))).toContain('S2 accepted.');
  });

  test('claims nothing of a lost message, or of a server that describes none', () => {
    const [lost] = both(-5_000, { to: 'S3' });
    const model = traced(freshBank(), lost!, ...both(-5_000, {}));
    const text = show(model, opened(model));
    expect(text).toContain('The servers do not report its contents.');
    expect(text).toContain('S3 was not seen to receive it.');
    expect(text).toContain('S2 received it, but does not report what it did.');
  });

  test('escapes control characters in a value', () => {
    const model = traced(freshBank(), ...both(0, { contents: ['a\u001b[2Jb'] }));
    expect(show(model, opened(model))).not.toContain('\u001b');
  });
});

describe('requests with the same number', () => {
  const read = { type: 'read', subject: 'a, request 1' };

  test('of two nodes have a heading each, which their replies share', () => {
    const model = traced(
      freshBank(),
      ...both(0, read),
      ...both(1, { ...read, type: 'value', from: 'S2', to: 'S1' }),
      ...both(2, { ...read, from: 'S2', to: 'S1' }),
    );
    expect(show(model).match(/── .* ──/g)).toEqual(['── a, request 1 of S1 ──', '── a, request 1 of S2 ──']);
  });

  test('before and after a restart are not joined into one arrow', () => {
    const [lost] = both(-5_000, { ...read, origin: 'first' });
    const model = traced(freshBank(), lost!, ...both(0, { ...read, origin: 'second' }));
    const { messages } = JSON.parse(timelineJson(model)) as { messages: unknown[] };
    expect(messages).toMatchObject([
      { origin: 'first', fate: 'lost' },
      { origin: 'second', fate: 'arrived' },
    ]);
  });
});
