import { keysOf, putOf, rangeOf, txnOf } from '../src/protocol/requests.js';
import type { Transaction } from '../src/index.js';
import { pb } from '../src/protocol/protocol.js';
import type { Command } from '../src/store/commands.js';
import { KvMachine } from '../src/store/kv-machine.js';

const quotaBytes = 1 << 30;

export const commands = {
  put: (key: string, value: string, lease = 0n, quota = quotaBytes): Command => {
    return { type: 'put', request: putOf(key, value, lease, true), quotaBytes: quota };
  },
  delete: (key: string, prefix = false): Command => {
    return { type: 'deleteRange', request: { ...keysOf(key, prefix), prevKv: true }, quotaBytes };
  },
  txn: (transaction: Transaction, quota = quotaBytes): Command => {
    return { type: 'txn', request: txnOf(transaction), quotaBytes: quota };
  },
  compact: (revision: number): Command => {
    return { type: 'compact', request: { revision: BigInt(revision), physical: false }, quotaBytes };
  },
  grant: (ID: bigint): Command => ({ type: 'leaseGrant', request: { ID, TTL: 60n }, quotaBytes }),
  renew: (ID: bigint): Command => ({ type: 'leaseKeepAlive', request: { ID }, quotaBytes }),
  revoke: (ID: bigint): Command => ({ type: 'leaseRevoke', request: { ID }, quotaBytes }),
};

// Parts of transactions that the client cannot make.
export const txn = (success: pb.RequestOp[], failure: pb.RequestOp[] = []): pb.TxnRequest => {
  return { compare: [], success, failure };
};
export const nest = (success: pb.RequestOp[], failure?: pb.RequestOp[]): pb.RequestOp => {
  return { request: { $case: 'requestTxn', value: txn(success, failure) } };
};
export const write = (key: string, value = ''): pb.RequestOp => {
  return { request: { $case: 'requestPut', value: putOf(key, value, undefined) } };
};
export const remove = (key: string, rangeEnd = ''): pb.RequestOp => {
  const value = pb.DeleteRangeRequest.create({ key: Buffer.from(key), rangeEnd: Buffer.from(rangeEnd) });
  return { request: { $case: 'requestDeleteRange', value } };
};

/** A machine that numbers its own commands. */
export class TestMachine extends KvMachine {
  index = 0;

  run(command: Command) {
    return this.apply(command, { index: ++this.index });
  }

  /** All keys as `key=value`, or why the revision cannot be read. */
  contents(revision = 0) {
    const result = this.range(rangeOf(keysOf('', true), { revision: BigInt(revision) }));
    return typeof result === 'string' ? result : result.kvs.map(({ key, value }) => `${String(key)}=${String(value)}`);
  }
}

/** A command of any kind, on few keys and leases. */
export function randomCommand(random: () => number, number: number): Command {
  const below = (count: number) => Math.floor(random() * count);
  const key = () => ['a', 'ab', 'b', 'bé', 'c'][below(5)]!;
  const lease = BigInt(below(4) - 1);
  const kinds = [
    () => commands.put(key(), `v${number}`),
    () => commands.put(key(), `v${number}`, lease),
    () => commands.delete(key(), random() < 0.5),
    () => commands.txn({ if: [{ key: key(), version: 0 }], then: [{ put: 'a', value: number }, { delete: 'c' }] }),
    () =>
      commands.txn({
        then: [
          { put: key(), value: number },
          { delete: '', prefix: true },
        ],
      }),
    () => commands.compact(Math.floor(number * random() * 0.6)),
    () => commands.grant(lease || 1n),
    () => (random() < 0.5 ? commands.renew(lease) : commands.revoke(lease)),
    (): Command => ({ type: 'expire', id: lease, renewal: Math.max(0, number - below(10)) }),
    (): Command => ({ type: 'advertise', server: key(), url: `http://h:${number}` }),
  ];
  return kinds[below(kinds.length)]!();
}

export function seeded(seed: number) {
  return () => (seed = (Math.imul(seed, 1_664_525) + 1_013_904_223) >>> 0) / 2 ** 32;
}
