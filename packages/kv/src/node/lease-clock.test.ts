import assert from 'node:assert/strict';
import { expect, jest, test } from '@jest/globals';
import { commands, seeded, TestMachine } from '../../test/commands.js';
import { isTtlLease, newLeaseId } from '../protocol/protocol.js';
import { knownLevel } from '../store/commands.js';
import { CompactLease, type Lease } from '../store/lease.js';
import { LeaseClock } from './lease-clock.js';

/** A machine, and a lease clock that follows its commands. */
class Server {
  now = 0;
  readonly machine = new TestMachine();
  readonly clock = new LeaseClock({ now: () => this.now, at: () => () => {}, soon() {} }, () => this.leases);

  constructor() {
    this.machine.onLeaseEnded = (lease) => this.clock.ended(lease);
    this.machine.run({ type: 'enable', level: knownLevel });
  }

  get leases(): Lease[] {
    return [...this.machine.state.leases.values()];
  }

  grant(ID: bigint, ttl: number): Lease {
    this.machine.run({ type: 'leaseGrant', request: { ID, TTL: BigInt(ttl) }, quotaBytes: Infinity });
    const lease = this.machine.state.leases.get(ID)!;
    this.clock.renewed(lease);
    return lease;
  }

  age(ms: number): void {
    this.machine.run({ type: 'age', since: this.machine.state.agedAt!, ms });
    this.clock.aged(ms);
  }
}

test('the overdue leases are those that a walk over all leases finds, in the same order', () => {
  const random = seeded(1);
  const below = (count: number): number => Math.floor(random() * count);
  const server = new Server();
  const renewedAt = new Map<Lease, number>();
  const reprievedUntil = new Map<Lease, number>();
  let agedAt = 0;
  const deadlineOf = (lease: Lease): number => {
    const start = Math.min(renewedAt.get(lease)!, lease.ageMs ? agedAt - lease.ageMs : Infinity);
    return Math.max(start + lease.ttl * 1000, reprievedUntil.get(lease) ?? 0);
  };
  for (let step = 0; step < 3_000; step++) {
    server.now += 50 * below(3);
    const lease = server.leases[below(server.leases.length)];
    const choice = random();
    if (!lease || choice < 0.5) {
      renewedAt.set(server.grant(newLeaseId(random, random() < 0.5), 2 + below(20)), server.now);
    } else if (choice < 0.75) {
      server.machine.run(commands.renew(lease.id));
      server.clock.renewed(lease);
      renewedAt.set(lease, server.now);
    } else if (choice < 0.9) {
      server.machine.run(commands.revoke(lease.id));
    } else if (choice < 0.97) {
      // The server begins as a follower that catches up. Later it is the only member, which logs ages and gives reprieves.
      const mostMs = step < 1_500 ? 2_000 : server.now - agedAt;
      server.age(below(mostMs));
      agedAt = server.now;
    } else if (step >= 1_500) {
      const ms = below(4_000);
      server.now += ms;
      server.clock.reprieve(ms, (each) => each !== lease);
      const others = server.leases.filter((each) => each !== lease && !isTtlLease(each.id));
      for (const each of others) reprievedUntil.set(each, Math.min(deadlineOf(each) + ms, server.now + 2_000));
    }
    const due = server.leases.filter((each) => deadlineOf(each) <= server.now);
    due.sort((a, b) => deadlineOf(a) - deadlineOf(b) || a.renewal - b.renewal);
    const expected = due.slice(0, 5).map(({ id }) => id);
    const found = server.clock.overdue(5).map(({ id }) => id);
    assert.deepEqual(found, expected);
    // The other expiries fail, and must be due again.
    if (random() < 0.3) for (const id of found) server.machine.run(commands.revoke(id));
  }
});

test('an expiry, an age and a reprieve do not visit the leases that end later', () => {
  const server = new Server();
  for (let id = 2; id < 1_000; id++) server.grant(BigInt(id), 600 + id);
  expect(server.clock.overdue(10)).toEqual([]);
  const short = server.grant(1n, 2);
  const reads = jest.spyOn(CompactLease.prototype, 'ageMs', 'get');
  server.now += 3_000;
  server.age(server.clock.dueAgeMs(Infinity));
  server.clock.reprieve(500, () => true);
  const overdue = server.clock.overdue(10);
  const visited = new Set(reads.mock.contexts);
  reads.mockRestore();
  expect(overdue).toEqual([short]);
  expect(visited.size).toBe(1);
});

test('the shortest TTL among the current leases decides when an age is due', () => {
  const server = new Server();
  server.grant(1n, 86_400);
  server.grant(2n, 10);
  server.now = 2_000;
  expect(server.clock.dueAgeMs(Infinity)).toBe(2_000);
  server.machine.run(commands.revoke(2n));
  server.now = 59_999;
  expect(server.clock.dueAgeMs(Infinity)).toBe(0);
  server.now = 60_000;
  expect(server.clock.dueAgeMs(Infinity)).toBe(60_000);
});

test('a lease that has ended for lack of keys is never overdue', () => {
  const server = new Server();
  server.grant(1n, 600).isBound = true;
  expect(server.clock.overdue(10)).toEqual([]);
  server.machine.run(commands.put('k', '', 1n));
  server.machine.run(commands.delete('k'));
  for (let minute = 0; minute < 11; minute++) {
    server.now += 60_000;
    server.age(60_000);
  }
  expect(server.clock.overdue(10)).toEqual([]);
});
