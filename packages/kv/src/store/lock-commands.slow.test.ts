// The commands `lockJoin` and `lockLeave`, compared with the requests of etcd that they stand for.
import { expect, test } from '@jest/globals';
import { commands, seeded, TestMachine } from '../../test/commands.js';
import { joiningOf } from '../client/locks/queue.js';
import { contenderKeyOf, type JoinRequest, type LeaveRequest } from '../protocol/lock-calls.js';
import type { pb } from '../protocol/protocol.js';
import { commandCodec, type Command } from './commands.js';

const room = 1 << 30;
const names = ['a', 'a/b', 'a0', 'é🔒'];

const stored = (command: Command) => commandCodec.decode(commandCodec.encode(command));
const joinCommand = (request: JoinRequest, quotaBytes = room): Command => ({ type: 'lockJoin', request, quotaBytes });
const leaveCommand = (request: LeaveRequest, quotaBytes = room): Command => ({
  type: 'lockLeave',
  request,
  quotaBytes,
});

function joinByEtcd(machine: TestMachine, { name, lease, renews, value }: JoinRequest, quotaBytes: number) {
  const response = machine.run({ type: 'txn', request: joiningOf(name, lease, value), quotaBytes });
  if (typeof response === 'string') return response;
  machine.index--;
  const renewal = machine.run(commands.renew(renews ? lease : 0n)) as pb.LeaseKeepAliveResponse;
  if (renews && renewal.TTL === 0n) return 'leaseNotFound';
  const { succeeded, responses, header } = response as pb.TxnResponse;
  const { kvs, count } = responses.at(-1)!.response!.value as pb.RangeResponse;
  return { token: Number(succeeded ? header!.revision : kvs[0]!.createRevision), isAlone: succeeded && count === 1n };
}

/** A delete of a key without its lease shares the revision of the revocation, so no lease here has further keys. */
function leaveByEtcd(machine: TestMachine, { name, lease, spare, spareTtl }: LeaveRequest, quotaBytes: number) {
  const index = machine.index + 1;
  machine.index = index;
  const wasRevoked = machine.apply(commands.revoke(lease), { index }) !== 'leaseNotFound';
  machine.apply(commands.delete(contenderKeyOf(name, lease)), { index });
  const grant: Command = { type: 'leaseGrant', request: { ID: spare, TTL: BigInt(spareTtl) }, quotaBytes };
  const granted = wasRevoked && spareTtl > 0 ? (machine.apply(grant, { index }) as pb.LeaseGrantResponse) : undefined;
  return { spare: granted?.ID ?? 0n, spareTtl: Number(granted?.TTL ?? 0) };
}

test.each([1, 2, 3, 4])('they leave the state, and give the results, of those requests (seed %i)', (seed) => {
  const random = seeded(seed);
  const below = (count: number) => Math.floor(random() * count);
  const [packed, plain] = [new TestMachine(), new TestMachine()];
  const outcomes = new Set<string>();
  for (let step = 0; step < 1_500; step++) {
    const number = below(8);
    const lease = BigInt(number - 3) * 0x1000_0000_0000_0001n + 1n;
    const name = names[number % names.length]!;
    const quotaBytes = random() < 0.1 ? 1 : room;
    const kind = below(10);
    if (kind < 4) {
      const request = { name, lease, renews: random() < 0.5, value: Buffer.from(`é${step}`) };
      const expected = joinByEtcd(plain, request, quotaBytes);
      expect(packed.run(stored(joinCommand(request, quotaBytes)))).toEqual(expected);
      outcomes.add(typeof expected === 'string' ? expected : `alone: ${expected.isAlone}`);
    } else if (kind < 7) {
      const request = { name, lease, spare: BigInt(step + 2), spareTtl: [0, 1, 9e9, 9e9 + 1][below(4)]! };
      const expected = leaveByEtcd(plain, request, quotaBytes);
      expect(packed.run(stored(leaveCommand(request, quotaBytes)))).toEqual(expected);
      outcomes.add(`spare of ${expected.spareTtl} s`);
    } else {
      const command = kind < 9 ? commands.grant(lease) : commands.put(contenderKeyOf(name, lease), 'without a lease');
      for (const machine of [packed, plain]) machine.run(command);
    }
    expect([packed.digest(), packed.bytes]).toEqual([plain.digest(), plain.bytes]);
  }
  expect(packed.state.leases).toEqual(plain.state.leases);
  for (const [id, { keys }] of plain.state.leases) expect(packed.state.leases.get(id)!.keys).toEqual(keys);
  expect(packed.state.store.capture()).toEqual(plain.state.store.capture());
  const spares = ['spare of 0 s', 'spare of 2 s', 'spare of 9000000000 s'];
  expect(outcomes).toEqual(new Set(['noSpace', 'leaseNotFound', 'alone: true', 'alone: false', ...spares]));
});

test('a release ends the other keys of the lease, and its own key without the lease, in one revision', () => {
  const machine = new TestMachine();
  for (const command of [commands.grant(7n), commands.put('data', '', 7n), commands.put('x/7', '')])
    machine.run(command);
  machine.run(leaveCommand({ name: 'x', lease: 7n, spare: 0n, spareTtl: 0 }));
  expect([machine.contents(), machine.state.store.revision]).toEqual([[], 4]);
});

test('their stored form stays as it is', () => {
  const hex = (command: Command) => Buffer.from(commandCodec.encode(command)).toString('hex');
  const join = joinCommand({ name: 'x', lease: 7n, renews: true, value: Buffer.from('v') }, 5);
  const leave = leaveCommand({ name: 'x', lease: 7n, spare: 8n, spareTtl: 10 }, 5);
  expect(hex(join)).toBe('0d05' + '0000000000000007' + '01' + '00000001' + '78' + '76');
  expect(hex(leave)).toBe('0e05' + '0000000000000007' + '0000000000000008' + '00000000000a' + '78');
});
