import { ByteWriter, historyRecord, SynodError, type Clock, type NodeId, type Random } from '@synod/kernel';
import { firstHead, isMajority, multiKeys, multiRecordCodec } from '@synod/paxos/multi';
import type { Change, Head, Member, MultiProtocol, MultiRecord } from '@synod/paxos/multi';
import { lifecycleSystem, type LifecycleSubject, type System } from '@synod/simulator';
import { unpackBatch } from '../encoding/commands.js';
import { HaltError } from '../halt-error.js';
import { ReplicaDriver } from '../node/driver.js';
import type { StateMachine } from '../ports/state-machine.js';
import { replicaSystem } from './replica-system.js';
import { restartNow } from './simulated-cluster.js';

type Subject = LifecycleSubject<MultiProtocol>;
type World = Parameters<Subject['create']>[0];
type Records = ReadonlyMap<string, Uint8Array>;

const tuning = { heartbeatMs: 300, electionMs: 900, keptBlocks: 0 };
const ignore = (): void => {};

/** The share of commands at which a server halts. */
const haltRate = 0.002;
/** The deploy begins at a random time up to this limit. Every server that starts after that time runs release 2. */
const latestDeployMs = 60_000;

/** Simulates replicas under operator mistakes, halts and a rolling deploy. No server may report a divergence. */
export const replicaLifecycle: System = lifecycleSystem<MultiProtocol>({
  name: replicaSystem.name,
  subjectOf: (message) => replicaSystem.subjectOf(message),
  isDynamic: true,
  create(world) {
    const { simulation } = world;
    const drivers = new Map<NodeId, ReplicaDriver<string, void>>();
    const deployAt = simulation.random('deploy')() * latestDeployMs;
    const change = (by: NodeId, wanted: Change): void =>
      drivers.get(by)!.node.change(wanted, {}, { resolve: ignore, reject: ignore });
    return {
      define(self, { role, founders, address }, random, clock) {
        const isFounder = role === 'founder' && founders.includes(self);
        const driver = new ReplicaDriver<string, void>({
          fail(error) {
            const mustRestart = error instanceof HaltError || error.message.includes('by version 2');
            if (!mustRestart) return void simulation.violation(`${self} ended: ${error.message}`, error);
            // Restart in a later event, because the node is in the middle of a step.
            simulation.after(0, () => {
              if (drivers.get(self) === driver && simulation.isUp(self)) restartNow(simulation, self);
            });
          },
        });
        drivers.set(self, driver);
        clock.soon(() => driver.serverStarted());
        return driver.define({
          log: {
            ...{ self, random, tuning, wallClock: () => clock.now(), replacement: role === 'replacement' },
            founders: isFounder ? founders.map((id) => ({ id, address: id })) : [],
            join: isFounder || role === 'replacement' ? undefined : { address, learner: false },
            isRestored: () => isNewlyRestored(simulation.durable(self)),
          },
          machine: releaseOf(wordList(world, self, clock, random), simulation.now < deployAt ? 1 : 2),
          quorumTimeoutMs: 5_000,
          clock,
          invoke: (command, done) => simulation.invoke(self, command, done),
          report(_level, kind, message) {
            if (/^state-(diverged|disputed)$/.test(kind))
              simulation.violation(`${self} is healthy, but says: ${message}`);
          },
          // Check first that the peer is up. If its start was refused, it has no node to ask for versions, although the
          // link to its earlier process may still count as open.
          peerVersions: (peer, version) =>
            simulation.isUp(peer) && drivers.get(peer)!.node.runnableVersions.includes(version),
        });
      },
      observer: (node) => drivers.get(node)!,
      write: (node, word, resolve) => {
        // An error from `apply` counts as a successful write, because `apply` adds the command (`word`) to its state
        // before it throws.
        const reject = (error: unknown): void => (error instanceof SynodError ? undefined : resolve());
        drivers.get(node)!.node.submit(word, { sufficientVersion: 1 }, { resolve, reject });
      },
      read: (node, _word, resolve) => drivers.get(node)!.node.sync({}, { resolve, reject: ignore }),
      replace(by, id, { address }) {
        const disk = stored(simulation.durable(id), 'identity')?.disk;
        if (disk !== undefined) change(by, { type: 'replace', id, address, disk });
      },
      remove: (by, id) => change(by, { type: 'remove', id }),
      restore,
      wordsIn,
      serverAmong,
    };
  },
});

/**
 * Whether the disk was just restored from a backup. As on a real server: it has the record that a restore writes (its
 * generation), but no cluster id yet.
 */
function isNewlyRestored(records: Records): boolean {
  return records.has(historyRecord.generationKey) && !records.has(historyRecord.key);
}

function wordList({ simulation, holds }: World, node: NodeId, clock: Clock, random: Random): StateMachine<string> {
  let words: string[] = [];
  const add = (word: string): void => holds(node, word, String(words.push(word)));
  return {
    apply(word) {
      if (random() < haltRate) throw new HaltError('the disk is full');
      try {
        add(word);
      } catch (error) {
        simulation.violation((error as Error).message, error); // a throw from `apply` would not end the run
      }
      if (word.endsWith('7')) throw new Error(`${word} is refused`);
    },
    digest: () => words.join(' '),
    snapshotEvery: 5 + Math.floor(random() * 40),
    snapshot: () => Buffer.from(words.join(' ')),
    restore(chunks, done) {
      const restored = Buffer.concat([...chunks]).toString();
      clock.at(clock.now() + random() * 300, () => {
        words = [];
        restored.split(' ').forEach(add);
        done();
      });
    },
  };
}

function releaseOf(machine: StateMachine<string>, version: 1 | 2): StateMachine<string> {
  if (version === 1) return { ...machine, version };
  return { ...machine, version, earlierVersions: [{ ...machine, version: 1 }] };
}

export function stored<T extends 'identity' | 'log' | 'snapshots'>(
  records: Records,
  type: T,
): MultiRecord<T> | undefined {
  return decode(records, multiKeys[type]) as MultiRecord<T> | undefined;
}

export function decode(records: Records, key: string): MultiRecord | undefined {
  const bytes = records.get(key);
  return bytes && multiRecordCodec.decode(key, bytes);
}

/**
 * Simulates `synod restore`: copies the log and the snapshot, resets their session numbers to 0, and leaves out the
 * disk's identity and the changes of membership. Unlike a real restore, it drops a last block that was only accepted.
 */
export function restore(records: Records, founders: readonly NodeId[]): Records | undefined {
  const log = stored(records, 'log');
  if (!log || stored(records, 'identity')?.since === undefined) return undefined;
  const { config } = firstHead(founders.map((id) => ({ id, address: id })));
  const inSession0 = <T>(items: readonly T[]): T[] => items.map((item) => ({ ...item, session: 0 }));
  const renewed = (head: Head): Head => ({ ...head, config, watermarks: inSession0(head.watermarks) });
  const restored = new Map<string, Uint8Array>();
  for (const key of records.keys()) {
    if (!/^(log\/|note\/|snapshot\/|multi\/(log|snapshots))/.test(key) || key === multiKeys.block(log.head.height + 1))
      continue;
    let record = decode(records, key)!;
    if (record.type === 'log') record = { ...record, head: renewed(record.head), accepted: undefined };
    if (record.type === 'snapshots' && record.current) {
      record = { ...record, current: { ...record.current, head: renewed(record.current.head) } };
    }
    if (record.type === 'block') {
      record = { ...record, block: { ...record.block, batches: inSession0(record.block.batches), members: undefined } };
    }
    const writer = new ByteWriter();
    multiRecordCodec.encode(key, record, writer);
    restored.set(key, writer.finish());
  }
  return restored;
}

export function wordsIn(records: Records): string[] {
  const current = stored(records, 'snapshots')?.current;
  return [...records.keys()].flatMap((key) => {
    const record = decode(records, key);
    if (record?.type === 'chunk' && current && key === multiKeys.chunk(current.id, current.reserved)) {
      return Buffer.from(record.data).toString().split(' ');
    }
    if (record?.type !== 'block' || record.block.height <= (current?.head.height ?? 0)) return [];
    return record.block.batches.flatMap((batch) => {
      return Array.from({ length: batch.count }, (_, at) => unpackBatch<string>(batch).command(at, undefined));
    });
  });
}

function serverAmong(disks: ReadonlyMap<NodeId, Records>): NodeId | undefined {
  const logs = [...disks.values()].flatMap((records) => stored(records, 'log') ?? []);
  const { height, config } = logs.sort((a, b) => b.head.height - a.head.height)[0]?.head ?? firstHead([]);
  // Do not require service from a cluster that began with one server and has never changed its members. Say that S1 has
  // bootstrapped alone, and a voter of another cluster still lists S1 as a member. When they meet, S1 may rightly
  // conclude that it runs on the wrong disk, and stop.
  if (config.height === 0 && config.members.length === 1) return undefined;
  const isPresent = ({ id, disk, since }: Member): boolean => {
    const identity = disks.has(id) ? stored(disks.get(id)!, 'identity') : undefined;
    if (identity?.since !== since || disk !== '') return identity?.since === since && identity.disk === disk;
    // An initial member counts only if no peer has recorded another disk for it, because that peer would refuse this
    // one.
    const recorded = [...disks.values()].map((records) => decode(records, multiKeys.peer(id)));
    return recorded.every((record) => record?.type !== 'peer' || record.disk === identity.disk);
  };
  const next = [...disks.values()].map((records) => decode(records, multiKeys.block(height + 1)));
  const memberships = [
    config.members,
    ...next.flatMap((record) => (record?.type === 'block' && record.block.members ? [record.block.members] : [])),
  ];
  const present = (members: readonly Member[], id: NodeId): boolean =>
    members.some((each) => each.id === id && isPresent(each));
  if (!memberships.every((members) => isMajority(members, (id) => present(members, id)))) return undefined;
  return [...disks.keys()].find((id) => memberships.every((members) => present(members, id)));
}
