import { describe, expect, test } from '@jest/globals';
import { drawSchedule } from './draw-schedule.js';
import { faultKinds } from './fault.js';
import { withSlowLinks } from './slow-link-plan.js';
import { SlowLinks, type Payload } from './slow-links.js';

type Message = { readonly payload?: Payload; readonly round?: number };

/** Links of so many Mbit/s, on which a message arrives when its last byte has left. */
function setUp(mbit: number, faultAt = 25_000) {
  const host = { now: 0, violation: (problem: string) => problems.push(problem) };
  const problems: string[] = [];
  const congestions: number[] = [];
  const faults = [{ at: faultAt, kind: 'crash', node: 'S1', forMs: 1 }] as const;
  const links = SlowLinks.of<Message>(
    { network: { bytesPerMs: mbit * 125 }, faults },
    {
      payloadsOf: ({ payload }) => (payload ? [payload] : []),
      electionRoundOf: ({ round }) => round,
      onCongested: (until) => congestions.push(until),
    },
  )!;
  const send = (message: Message, to = 'S2') => {
    const arrival = host.now + links.transitMs(message);
    links.carried({ from: 'S1', to, message, arrival }, arrival);
  };
  send({ round: 1 });
  links.begin(host);
  return { host, links, send, problems, congestions };
}

const large = { payload: { name: 'block 1', bytes: 999_900 } };

test('a long message is reported in whole parts of 256 KiB, until it arrives', () => {
  const { host, links, send } = setUp(8);
  send(large);
  const partsAt = (now: number) => {
    host.now = now;
    return links.partialBytes('S1', 'S2') / (256 << 10);
  };
  expect([0, 262, 263, 600, 999, 1_000].map(partsAt)).toEqual([0, 0, 1, 2, 3, 0]);
});

test('no further part arrives over a direction that is cut', () => {
  const { host, links, send } = setUp(8);
  send(large);
  links.cut('S1', 'S2');
  host.now = 600;
  expect(links.partialBytes('S1', 'S2')).toBe(0);
});

test('only a message that occupies its link for long is reported as congestion', () => {
  const { send, congestions } = setUp(8);
  send({});
  send(large);
  expect(congestions).toEqual([1_000]);
});

test('a late request for votes in the round of the first election is no second election', () => {
  const { send, problems } = setUp(8);
  send({ round: 1 });
  expect(problems).toEqual([]);
});

describe('a second copy of a large payload, and an election', () => {
  function problemsOf(mbit: number, at: number, faultAt?: number) {
    const { host, send, problems } = setUp(mbit, faultAt);
    host.now = at;
    send(large);
    send(large, 'S3');
    send(large);
    send({ round: 2 });
    return problems;
  }

  test('are violations in the calm period from 8 Mbit/s on', () => {
    expect(problemsOf(8, 19_000)).toEqual([
      'S1 sends block 1 to S2 again, although nothing was lost',
      'S1 calls an election, although no fault has occurred',
    ]);
  });

  test('are allowed on slower links, after the calm period, and after an early fault', () => {
    expect([problemsOf(4, 0), problemsOf(8, 20_000), problemsOf(8, 5_000, 5_000)]).toEqual([[], [], []]);
  });
});

test('another request may send a payload again, but only after the first copy has arrived', () => {
  const { host, send, problems } = setUp(8);
  const sendAt = (now: number, request: string) => {
    host.now = now;
    send({ payload: { ...large.payload, request } });
    return problems.length;
  };
  expect([sendAt(0, 'a'), sendAt(1_000, 'b'), sendAt(1_999, 'c'), sendAt(5_000, 'c')]).toEqual([0, 0, 1, 2]);
});

describe('withSlowLinks', () => {
  const system = { name: 'any', survives: faultKinds };
  const plain = (seed: number) => drawSchedule<{ bytes: number }>(system, seed, {}, {}, () => [{ at: 0, bytes: 1 }]);
  const seeds = Array.from({ length: 120 }, (_, i) => i + 1);
  const plan = (seed: number, options = {}) => withSlowLinks(plain(seed), options, ({ at, bytes }) => [{ at, bytes }]);

  test('gives some seeds 1 to 50 Mbit/s, and large writes before their first fault', () => {
    const slow = seeds.map((seed) => plan(seed)).filter(({ network }) => network.bytesPerMs);
    const mbits = slow.map(({ network }) => network.bytesPerMs! / 125);
    expect([Math.min(...mbits), Math.max(...mbits)]).toEqual([1, 50]);
    expect(slow.length).toBeLessThan(seeds.length / 3);
    for (const { faults, operations } of slow) {
      expect(faults[0]!.at).toBeGreaterThanOrEqual(20_000);
      expect(operations[0]!.at).toBeLessThan(4_000);
      expect(operations[0]!.bytes).toBeGreaterThanOrEqual(100_000);
    }
  });

  test('leaves a plan with chosen faults as it is', () => {
    for (const seed of seeds) expect(plan(seed, { faults: ['crash'] })).toEqual(plain(seed));
  });
});
