// These links carry 20 Mbit/s, so a large command is in transit for longer than a heartbeat, and a full block for longer than
// an election timeout.
import { expect, test } from '@jest/globals';
import type { Message } from '@synod/paxos/multi';
import { nodesUpTo } from '@synod/simulator';
import { Scenario } from './scenario.js';

const bytesPerMs = 2_500;
const delayMs = 15;
const largeBytes = 900_000;

function bytesIn(message: Message): number {
  if (message.type === 'forward') return message.batch.data.length;
  if (message.type === 'chunk') return message.data.length;
  if (message.type !== 'accept' && message.type !== 'blocks') return 0;
  const blocks = message.type === 'accept' ? [message.block] : message.blocks;
  return blocks.flatMap(({ batches }) => batches).reduce((sum, { data }) => sum + data.length, 0);
}

/** Three servers whose links report an incomplete message, as real ones do. */
class SlowCluster {
  readonly scenario: Scenario;
  readonly #sentBytes = new Map<Message['type'], number>();

  constructor() {
    const founders = nodesUpTo(3).map((id) => ({ id, address: id }));
    this.scenario = new Scenario(3, {
      network: { delayMs: [delayMs, delayMs], detectionMs: [1, 3] },
      machine: () => ({ apply: () => 0 }),
      placeOf: (node) => ({ founders, partialBytesFrom: (peer: string) => this.#partialBytes(peer, node) }),
      transitMs: (message) => {
        const bytes = bytesIn(message);
        this.#sentBytes.set(message.type, (this.#sentBytes.get(message.type) ?? 0) + bytes);
        return bytes / bytesPerMs;
      },
    });
  }

  /** How many large commands have crossed any link in messages of this type. */
  copiesIn(type: Message['type']): number {
    return Math.round((this.#sentBytes.get(type) ?? 0) / largeBytes);
  }

  /** Submits large commands at once, and waits for their answers. */
  submit(node: string, count: number): void {
    const s = this.scenario;
    const replica = s.cluster.replica(node)!;
    const command = 'x'.repeat(largeBytes);
    const ends = Array.from({ length: count }, () => s.begin<number>((settle) => replica.submit(command, {}, settle)));
    s.until(() => ends.every(({ isOver }) => isOver));
    expect(ends.filter(({ error }) => error)).toEqual([]);
  }

  #partialBytes(from: string, to: string): number {
    // The scenario already runs within its constructor.
    if (!this.scenario) return 0;
    const { inFlight, now } = this.scenario.simulation;
    const next = [...inFlight].find((flight) => flight.from === from && flight.to === to);
    if (!next) return 0;
    return Math.max(0, bytesIn(next.message as Message) - (next.arrival - now) * bytesPerMs);
  }
}

test.each([
  { count: 1, at: 'the leader' },
  { count: 1, at: 'a follower' },
  { count: 4, at: 'the leader' },
  { count: 4, at: 'a follower' },
])('large commands cross each link once, and cause no election: $count at $at', ({ count, at }) => {
  const cluster = new SlowCluster();
  const s = cluster.scenario;
  const [leader, follower] = s.roles;
  const prepares = s.sent('prepare');
  cluster.submit(at === 'the leader' ? leader : follower, count);
  s.run(1_000);
  expect(cluster.copiesIn('forward')).toBe(at === 'the leader' ? 0 : count);
  expect(cluster.copiesIn('accept')).toBe(2 * count);
  expect(cluster.copiesIn('blocks')).toBe(0);
  expect(s.sent('prepare')).toBe(prepares);
});

test('a server that catches up fetches each large block once', () => {
  const cluster = new SlowCluster();
  const s = cluster.scenario;
  const [leader, , late] = s.roles;
  s.simulation.crash(late);
  for (let block = 0; block < 5; block++) cluster.submit(leader, 1);
  s.simulation.restart(late);
  s.run(5_000);
  expect(s.status(late).height).toBe(s.status(leader).height);
  expect(cluster.copiesIn('blocks')).toBe(5);
});

test('a leader that freezes in the middle of a message is replaced after the usual timeout', () => {
  const founders = nodesUpTo(3).map((id) => ({ id, address: id }));
  const s = new Scenario(3, { placeOf: () => ({ founders, partialBytesFrom: () => largeBytes }) });
  const [leader, follower] = s.roles;
  s.simulation.pause(leader);
  expect(s.submit(follower)).toBeLessThan(800);
});
