import type { NodeId } from '@synod/kernel';
import { paxosKeys } from '@synod/paxos';
import type { Records, SearchSubject, Servers, World } from '@synod/simulator/internal/testing/disk-search';
import { ledgerMachine } from '../src/machine.js';
import type { LedgerProtocol } from '../src/protocol.js';
import { all, restore, stored } from '../src/simulation/ledger-lifecycle.js';
import { genesis } from '../src/simulation/simulated-bank.js';

/** Every write pays 1 into this account, so its balance is the stored number. */
const total = 'total';

/** The ledger, for the search over disks. */
export const ledgerSubject: SearchSubject<LedgerProtocol> = {
  quietMs: 300,
  create,
  identityIn: (records) => stored(records, paxosKeys.identity, 'identity')?.identity,
  valueIn,
  describe,
  membersIn: (_disks, { founders }) => founders,
  restore,
};

function create({ bound, simulation, mounted, admit }: World<LedgerProtocol>): Servers<LedgerProtocol> {
  const members = bound.founders;
  const accounts = [
    ...members.map((id) => ({ id, home: id, initial: 1000n })),
    { id: total, home: members[0]!, initial: 0n },
  ];
  return {
    define(self, random) {
      const replacement = mounted.get(self)!.kind === 'replacement';
      return ledgerMachine({ self, members, accounts, genesis, random, replacement });
    },
    observer: () => ({
      released({ persist }) {
        for (const { value } of persist) if (value?.kind === 'member') admit(value.disk);
      },
    }),
    read(node, done) {
      simulation.invoke(node, { type: 'balance', account: total, requireMajority: true }, (result) => {
        if (result.type === 'balance') done(Number(result.balance.committed));
      });
    },
    write(node, value, done) {
      const transfer = { id: `t${value}`, from: node, to: total, amount: 1n };
      const options = { short: 'reject', durability: 'committed', gather: undefined } as const;
      simulation.invoke(node, { type: 'transfer', transfer, ...options }, (result) => {
        if (result.type === 'outcome' && result.outcome.committed) done();
      });
    },
    replace(by, server, disk) {
      simulation.invoke(by, { type: 'replace', change: { server, disk, address: server } });
    },
  };
}

function valueIn(records: Records): number {
  const blocks = all(records).flatMap((record) => (record.kind === 'block' ? [record.block] : []));
  const numbers = blocks.flatMap(({ entries }) => entries.map(({ value }) => Number(value.id.slice(1))));
  return Math.max(0, ...numbers);
}

function describe(records: Records): string {
  const words: string[] = [stored(records, paxosKeys.identity, 'identity')?.standing ?? 'unused'];
  for (const key of [...records.keys()].sort()) {
    const server: NodeId = key.slice(key.lastIndexOf('/') + 1);
    if (key === paxosKeys.peer(server)) words.push(`peer/${server}=${stored(records, key, 'peer')!.identity}`);
    if (key === paxosKeys.member(server)) words.push(`member/${server}=${stored(records, key, 'member')!.disk}`);
  }
  const change = stored(records, paxosKeys.accepted, 'accepted')?.block.change;
  if (change) words.push(`accepted=${change.disk}`);
  if (records.has(paxosKeys.head)) words.push('chain');
  return words.join(' ');
}
