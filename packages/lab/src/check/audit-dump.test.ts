import { expect, test } from '@jest/globals';
import { auditDump } from './audit-dump.js';
import { readDump } from './read-dump.js';

const accounts = ['S1', 'S2'].map((id) => ({ id, home: id, initial: 100n }));
const tx = (id: string, from: string, to: string, amount: number, seq: number | null) => ({
  id,
  from,
  to,
  amount,
  seq,
});
const paid = tx('1-1', 'S1', 'S2', 60, 1);
const logged = tx('1-2', 'S2', 'S1', 160, 1);

/** One block on both servers, one transfer in the log of S2, one refused and one pending. */
function dump() {
  const block = { seq: 1, ballot: [1, 'S2'], hash: 'b1', previous: 'genesis', txs: [paid] };
  return {
    initial: { S1: 100, S2: 100 },
    servers: {
      S1: { blocks: [{ ...block }], local: [] as object[], balances: { S1: 40, S2: 160 } as Record<string, number> },
      S2: { blocks: [{ ...block }], local: [logged], balances: { S1: 40, S2: 0 } as Record<string, number> },
    },
    acked: [paid, logged],
    rejected: ['1-3'],
    unknown: [tx('1-4', 'S2', 'S1', 5, null)],
    submitted: [paid, logged, tx('1-3', 'S1', 'S2', 500, null), tx('1-4', 'S2', 'S1', 5, null)],
  };
}

const problemsOf = (spoil: (sound: ReturnType<typeof dump>) => void): string => {
  const spoilt = dump();
  spoil(spoilt);
  return auditDump(readDump(JSON.stringify(spoilt)), accounts).join('\n');
};

test('a sound dump has no problems', () => {
  expect(problemsOf(() => {})).toBe('');
});

test('what was answered by a disk that is lost, and stands nowhere, is no problem, however much it is', () => {
  const gone = ['1-5', '1-6'].map((id, i) => tx(id, 'S2', 'S1', i + 1, null));
  const problems = problemsOf((sound) => {
    (sound.servers as Record<string, object | null>)['S2'] = null;
    sound.acked = [paid, tx('1-2', 'S2', 'S1', 160, null), ...gone];
    sound.submitted.push(...gone);
  });
  expect(problems).toBe('');
});

test('a server that was replaced may execute what its former disk refused', () => {
  const change = { server: 'S1', disk: '00000000000000c1', address: 'h:1' };
  const problems = problemsOf(({ servers, acked, rejected }) => {
    for (const { blocks } of [servers.S1, servers.S2]) Object.assign(blocks[0]!, { change });
    acked.shift();
    rejected.push('1-1');
  });
  expect(problems).toBe('');
});

test('a server that was sent a snapshot lacks blocks, and holds what they say', () => {
  const problems = problemsOf(({ servers }) => {
    const second = { seq: 2, ballot: [2, 'S2'], hash: 'b2', previous: 'b1', txs: [logged] };
    servers.S2.blocks.push(second);
    servers.S2.local = [];
    servers.S2.balances = { S1: 200, S2: 0 };
    Object.assign(servers.S1, { blocks: [second], missing: [1, 1], balances: { S1: 200, S2: 0 } });
  });
  expect(problems).toBe('');
});

test.each<[string, Parameters<typeof problemsOf>[0], RegExp]>([
  ['chains that fork', ({ servers }) => (servers.S2.blocks[0]!.hash = 'b2'), /a different block at height 1/],
  ['an overdraft', ({ servers }) => (servers.S2.local[0] = { ...logged, amount: 161 }), /overdraws S2 by 1/],
  [
    'a balance that does not follow',
    ({ servers }) => (servers.S1.balances['S1'] = 41),
    /S1 holds 41, but the correct balance is 40/,
  ],
  ['an acknowledged transfer that is nowhere', ({ servers }) => servers.S2.local.pop(), /1-2 .*in no block/],
  [
    'an acknowledged transfer that has no number, for it stands nowhere',
    ({ acked, submitted }) => {
      for (const list of [acked, submitted]) list.push(tx('1-5', 'S1', 'S2', 1, null));
    },
    /1-5 \(S1 → S2: 1\) was acknowledged but is not in any block or log/,
  ],
  [
    'another block under the same hash',
    ({ servers }) => (servers.S2.blocks[0]!.txs = []),
    /a different block at height 1/,
  ],
  [
    'other content under an id',
    ({ submitted }) => (submitted[0] = { ...paid, amount: 6 }),
    /1-1 .*: 6\) was submitted/,
  ],
  [
    'a balance below 0',
    ({ servers }) => (servers.S1.balances['S1'] = -5),
    /S1 holds -5, but the correct balance is 40/,
  ],
  ['a refused transfer that is executed', ({ rejected }) => rejected.push('1-1'), /1-1 .*refused/],
  [
    'a refusal of what was never asked',
    ({ rejected }) => rejected.push('9-9'),
    /4 transfers were submitted, but 5 are accounted for/,
  ],
  [
    'a transfer that has no outcome',
    ({ rejected }) => rejected.pop(),
    /4 transfers were submitted, but 3 are accounted for/,
  ],
  ['another beginning', ({ initial }) => (initial.S1 = 99), /S1 started with 100, but the dump says 99/],
])('%s is noticed', (_, spoil, problem) => {
  expect(problemsOf(spoil)).toMatch(problem);
});
