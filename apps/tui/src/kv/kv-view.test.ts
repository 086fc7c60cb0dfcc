import { expect, test } from '@jest/globals';
import { rendered } from '../../test/ink-screen.js';
import { KeyReader } from '../input/key-presses.js';
import { flatten } from '../layout/flatten.js';
import { textOf } from '../layout/line.js';
import { lineWidth } from '../layout/width.js';
import type { KeyRow, KvOverview } from './kv-panes.js';
import { KvView } from './kv-view.js';

const [down, end] = ['\u001b[B', '\u001b[F'];
const lease = 0x694d7a1b2c3d4e5fn;
const ids = ['S1', 'S2', 'S3'];
const progress = { height: 9, index: 9, lag: 0, snapshot: undefined };
const keyRow = (key: string, value: string): KeyRow => ({
  key,
  value,
  bytes: value.length,
  modRevision: 7,
  lease: undefined,
});
const small: KvOverview = {
  cluster: 'kv',
  leader: 'S2',
  hasMajority: true,
  members: ids.map((id, i) => ({ id, address: `127.0.0.1:700${i + 1}`, role: 'voter', state: 'up', ...progress })),
  clientPorts: new Map(ids.map((id, i) => [id, { address: `127.0.0.1:${2379 + i}`, revision: 1234 }])),
  problem: undefined,
  keys: [
    keyRow('clear\u001b[2J\n', 'bell\u0007\t日本語'),
    { ...keyRow('huge', `${'x'.repeat(256)}…`), bytes: 1 << 20 },
    { ...keyRow(`job/${lease.toString(16)}`, 'web1:42'), lease },
  ],
  leases: [{ id: lease, keys: 1, ttl: 10, remaining: 8 }],
  locks: [{ name: 'job', holder: 'web1:42', lease, token: 7, waiters: 2 }],
};
const large: KvOverview = {
  ...small,
  keys: Array.from({ length: 100_000 }, (_, i) => keyRow(`user/${i}`, `name ${i}`)),
  leases: Array.from({ length: 5_000 }, (_, i) => ({ id: BigInt(i + 1), keys: 0 })),
};
const events = [{ timeMs: new Date(2020, 0, 1, 12).getTime(), text: 'S2 leads' }];

/** Presses the keys and draws the screen. `unused`: the keys that were left to quit. */
function show(overview: KvOverview, keys: string, columns = 80, rows = 23) {
  const controls: string[] = [];
  let leases: readonly bigint[] = [];
  const view = new KvView({
    notes: ['etcdctl member list'],
    control: (action, server) => controls.push(`${action} ${server}`),
    onLeasesShown: (shown) => (leases = shown),
  });
  const size = { columns, rows };
  const unused = new KeyReader().read(keys).filter((key) => !view.press(key, overview, size));
  const layout = view.draw(overview, events, size);
  return {
    lines: flatten(layout),
    get text() {
      return rendered(layout);
    },
    controls,
    leases,
    unused: unused.map(({ name }) => name),
  };
}

test('shows servers, keys, leases and locks, with control characters escaped and long values cut', () => {
  expect(show(small, '').text).toMatchSnapshot();
});

test('a large store scrolls and filters, and only the leases on the screen are asked for', () => {
  const { text, leases } = show(large, `\t/9999\r\t${end}`);
  expect(text).toMatchSnapshot();
  expect(leases).toEqual([4996n, 4997n, 4998n, 4999n, 5000n]);
});

test('a small screen without a majority keeps the selected pane and says that its data is old', () => {
  const members = small.members.map((member, i) => (i > 0 ? { ...member, state: 'down' as const } : member));
  const overview = { ...small, members, leader: undefined, hasMajority: false, problem: 'showing the last known data' };
  expect(show(overview, '\t\t\t', 40, 9).text).toMatchSnapshot();
});

test('fills a screen of any size exactly', () => {
  for (const [columns, rows] of [
    [1, 1],
    [12, 3],
    [40, 6],
    [200, 60],
  ] as const) {
    for (const keys of ['', `\t${end}`, '/nothing', 'c', '?', '\t\r']) {
      expect(show(large, keys, columns, rows).lines.map(lineWidth)).toEqual(Array(rows).fill(columns));
    }
  }
});

test('x and r act on the selected server, and on nothing in another pane or in an empty list', () => {
  expect(show(small, `${down}x${end}r`).controls).toEqual(['kill S2', 'restart S3']);
  expect(show(small, '/3\rx').controls).toEqual(['kill S3']);
  expect(show(small, '\txr').controls).toEqual([]);
  expect(show(small, '/none\rxr').controls).toEqual([]);
});

test('in a filter, letters are text and only Ctrl-C quits', () => {
  expect(show(small, '/xq\u0003')).toMatchObject({ controls: [], unused: ['ctrl+c'] });
  expect(show(small, 'q').unused).toEqual(['q']);
});

test('? shows the help, which takes the keys until it is closed', () => {
  expect(show(small, '?x')).toMatchObject({
    controls: [],
    text: expect.arrayContaining([expect.stringContaining('Help')]),
  });
  expect(show(small, '??').text).toEqual(show(small, '').text);
});

/** Opens the first key's value, presses further keys while it is read, and returns the rows below the title. */
async function showValue(read: Promise<string>, meanwhile = '', afterwards = ''): Promise<string[]> {
  const view = new KvView({ notes: [], control: () => {}, onLeasesShown: () => {}, readValue: () => read });
  const size = { columns: 12, rows: 8 };
  const press = (keys: string, redraw?: () => void) =>
    new KeyReader().read(keys).map((key) => view.press(key, small, size, redraw));
  await new Promise<void>((resolve) => press(`\t\r${meanwhile}`, resolve));
  press(afterwards);
  return flatten(view.draw(small, [], size))
    .slice(2, 6)
    .map((line) => textOf(line).trimEnd());
}

test('Enter shows a value whole, with its spaces and lines, and scrolls to its end', async () => {
  const value = Promise.resolve(`  a\u0007\n ${'語'.repeat(7)}\n${'x'.repeat(12_000)}end`);
  expect(await showValue(value)).toEqual(['  a\\u0007', ' 語語語語語', '語語', 'x'.repeat(12)]);
  expect((await showValue(value, '', end)).at(-1)).toBe('end');
});

test('a failed read is shown, and a late one does not open the value again', async () => {
  expect(await showValue(Promise.reject(new Error('no leader')))).toContain('no leader');
  expect(await showValue(Promise.resolve('late'), '\r')).not.toContain('late');
});
