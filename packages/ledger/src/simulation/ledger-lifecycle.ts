import { quorumSize, type NodeId } from '@synod/kernel';
import { paxosKeys } from '@synod/paxos';
import { drawIndex, lifecycleSystem, seededRandom, type Schedule, type System } from '@synod/simulator';
import { ledgerRecordCodec, type LedgerRecord } from '../encoding/records.js';
import { ledgerMachine } from '../machine.js';
import type { LedgerProtocol } from '../protocol.js';
import { WholeGroups } from './simulated-groups.js';
import { ledgerSystem } from './ledger-system.js';
import { genesis } from './simulated-bank.js';

type Records = ReadonlyMap<string, Uint8Array>;

/** The kinds of records that the simulated `restore` keeps. */
const restoredKinds: readonly LedgerRecord['kind'][] = ['block', 'head', 'owner', 'account', 'balances'];

/** In a planned run, a write has one to so many transfers. */
const longestGroup = 4;
/**
 * A promise of so few entries would cut many groups. A burst of writes then needs many rounds, which fit into the time
 * for an answer only if no message and no write takes longer than `quickMs`. Slower runs keep the usual limit.
 */
const shortPromises = { gatherEntries: 6, quickMs: 2 };

const withoutGroups = lifecycleOf({ seed: 0, limits: {} });

/**
 * Simulates a ledger whose operator makes mistakes with disks, restores and replacements. The simulator tracks written
 * values, which it calls words. Here a word is the id of a committed transfer.
 */
export const ledgerLifecycle: System = {
  ...withoutGroups,
  plan(seed, options) {
    const schedule = withoutGroups.plan(seed, options);
    const { gatherEntries, quickMs } = shortPromises;
    const ranges = [schedule.network.delayMs, schedule.disk.writeMs];
    const isQuick = ranges.every((range) => range !== undefined && range[1] <= quickMs);
    return { ...schedule, limits: { ...schedule.limits, longestGroup, ...(isQuick && { gatherEntries }) } };
  },
  start: (schedule, probe) => lifecycleOf(schedule).start(schedule, probe),
};

/** A schedule without the limit `longestGroup`, such as one that an earlier release has recorded, makes only single transfers. */
function lifecycleOf(schedule: Pick<Schedule, 'seed' | 'limits'>): System {
  const { seed } = schedule;
  const { longestGroup: longest = 1, gatherEntries } = schedule.limits;
  const limits = gatherEntries === undefined ? {} : { gatherEntries };
  return lifecycleSystem<LedgerProtocol>({
    name: ledgerSystem.name,
    subjectOf: (message) => ledgerSystem.subjectOf(message),
    isDynamic: false,
    create({ nodes, simulation, holds }) {
      const accounts = nodes.map((id) => ({ id, home: id, initial: 10_000n }));
      let reads = 0;
      const groups = new WholeGroups();
      const report = (node: NodeId, record: LedgerRecord | undefined): void => {
        if (record?.kind !== 'block') return;
        const { height, entries } = record.block;
        entries.forEach(({ value }, at) => holds(node, value.id, `${height}.${at}`));
      };
      const commit = (from: NodeId, id: string, done: () => void): void => {
        const transfer = { id, from, to: nodes.find((node) => node !== from)!, amount: 1n };
        const length = 1 + drawIndex(seededRandom(seed, `group ${id}`), longest);
        const others = Array.from({ length: length - 1 }, (_, i) => ({ ...transfer, id: `${id}/${i + 1}` }));
        if (length > 1) groups.expect([transfer, ...others]);
        const command = {
          type: 'transfer',
          transfer,
          ...(length > 1 && { others }),
          short: 'reject',
          durability: 'committed',
          gather: undefined,
        } as const;
        simulation.invoke(from, command, (result) => {
          if (result.type === 'outcome' && result.outcome.committed) done();
        });
      };
      return {
        define(self, { role }, random) {
          if (!simulation.disk(self).damaged) for (const record of all(simulation.durable(self))) report(self, record);
          const replacement = role === 'replacement';
          const wallClock = (): number => simulation.now;
          return ledgerMachine({ self, members: nodes, accounts, genesis, random, replacement, wallClock, limits });
        },
        // Report a block only once it is durable. If a crash loses a disk's first write, that disk still counts as empty.
        observer: (node) => ({
          stepped: (_input, output) => groups.stepped(node, output),
          released: ({ persist }) => persist.forEach(({ value }) => report(node, value)),
        }),
        write: commit,
        // A read commits a transfer of its own, because a server that has committed that block holds all earlier ones.
        read: (node, _word, done) => commit(node, `r${++reads}`, () => simulation.after(0, done)),
        replace(by, server) {
          const identity = stored(simulation.durable(server), paxosKeys.identity, 'identity');
          if (identity?.standing !== 'replacement') return;
          simulation.invoke(by, { type: 'replace', change: { server, disk: identity.identity, address: server } });
        },
        restore,
        wordsIn: (records) =>
          all(records).flatMap((record) =>
            record.kind === 'block' ? record.block.entries.map(({ value }) => value.id) : [],
          ),
        serverAmong(disks) {
          const present = [...disks.keys()].filter((id) => isPresent(id, disks));
          return present.length >= quorumSize(nodes.length) ? present[0] : undefined;
        },
      };
    },
  });
}

/** Imitates `synod restore`: keeps the chain and the balances, and drops the rest, such as the disk identities. */
export function restore(records: Records): Records | undefined {
  // Skip chains with gaps or replacements. A real restore rewrites the chain without replacements, which is not
  // modelled.
  if (all(records).some(({ kind }) => kind === 'member' || kind === 'missing')) return undefined;
  return new Map([...records].filter(([key]) => restoredKinds.includes(decode(records, key)?.kind ?? 'round')));
}

/**
 * Whether the disk of the server `id` is admitted to the cluster, and none of `disks` records another disk for that
 * server or an accepted block that replaces it.
 */
function isPresent(id: NodeId, disks: ReadonlyMap<NodeId, Records>): boolean {
  const own = stored(disks.get(id)!, paxosKeys.identity, 'identity');
  return [...disks.values()].every((records) => {
    const change = stored(records, paxosKeys.accepted, 'accepted')?.block.change;
    const known =
      stored(records, paxosKeys.member(id), 'member')?.disk ?? stored(records, paxosKeys.peer(id), 'peer')?.identity;
    return own?.standing === 'established' && change?.server !== id && (known ?? own.identity) === own.identity;
  });
}

export function stored<K extends LedgerRecord['kind']>(
  records: Records,
  key: string,
  kind: K,
): Extract<LedgerRecord, { kind: K }> | undefined {
  const record = decode(records, key);
  return record?.kind === kind ? (record as Extract<LedgerRecord, { kind: K }>) : undefined;
}

export function all(records: Records): LedgerRecord[] {
  return [...records.keys()].flatMap((key) => decode(records, key) ?? []);
}

function decode(records: Records, key: string): LedgerRecord | undefined {
  const bytes = /^(state|block)\//.test(key) ? records.get(key) : undefined;
  return bytes && ledgerRecordCodec.decode(key, bytes);
}
