import type { Clock, MachineDefinition, NodeId, Observer, Random } from '@synod/kernel';
import { multiKeys, type Change, type Member, type MultiProtocol } from '@synod/paxos/multi';
import type { Records, SearchSubject, Servers, World } from '@synod/simulator/internal/testing/disk-search';
import { ReplicaDriver } from '../src/node/driver.js';
import { decode, restore, stored, wordsIn } from '../src/simulation/replica-lifecycle.js';

const tuning = { heartbeatMs: 40, electionMs: 120 };
const ignore = (): void => {};

/**
 * Adapts the replica to the search over disk faults. A node that is not an initial member asks to join, and the
 * search's `change` removes the server that it names.
 */
export const replicaSubject: SearchSubject<MultiProtocol> = {
  quietMs: 400,
  create: (world) => new ReplicaServers(world),
  identityIn: (records) => stored(records, 'identity')?.disk,
  valueIn,
  describe,
  membersIn(disks) {
    const heads = disks.flatMap((records) => stored(records, 'log')?.head ?? []);
    const latest = heads.sort((a, b) => b.height - a.height)[0]!;
    return latest.config.members.map(({ id }) => id);
  },
  restore,
};

class ReplicaServers implements Servers<MultiProtocol> {
  readonly #world: World<MultiProtocol>;
  readonly #drivers = new Map<NodeId, ReplicaDriver<string, void>>();
  /** The state of each application: the last command that it has applied. */
  readonly #values = new Map<NodeId, number>();

  constructor(world: World<MultiProtocol>) {
    this.#world = world;
  }

  define(self: NodeId, random: Random, clock: Clock): MachineDefinition<MultiProtocol> {
    const { bound, mounted, simulation } = this.#world;
    const replacement = mounted.get(self)!.kind === 'replacement';
    const isFounder = !replacement && bound.founders.includes(self);
    const founders = isFounder ? bound.founders.map((id) => ({ id, address: id })) : [];
    const join = isFounder || replacement ? undefined : { address: self, learner: false };
    const driver = new ReplicaDriver<string, void>({
      fail: (error) => simulation.violation(`${self} ended: ${error.message}`, error),
    });
    this.#drivers.set(self, driver);
    clock.soon(() => driver.serverStarted());
    return driver.define({
      log: { self, random, tuning, wallClock: () => clock.now(), replacement, founders, join },
      machine: { apply: (command) => void this.#values.set(self, Number(command)) },
      quorumTimeoutMs: 5_000,
      clock,
      invoke: (command, done) => simulation.invoke(self, command, done),
      report: ignore,
    });
  }

  observer(node: NodeId): Observer<MultiProtocol> {
    return {
      released: (output, input) => {
        this.#drivers.get(node)!.released(output, input);
        for (const { value } of output.persist) {
          if (value?.type === 'log') this.#admit(value.head.config.members);
        }
      },
    };
  }

  read(node: NodeId, done: (value: number) => void): void {
    const resolve = (): void => done(this.#values.get(node) ?? 0);
    this.#drivers.get(node)!.node.sync({}, { resolve, reject: ignore });
  }

  write(node: NodeId, value: number, resolve: () => void): void {
    this.#drivers.get(node)!.node.submit(String(value), {}, { resolve, reject: ignore });
  }

  replace(by: NodeId, id: NodeId, disk: string): void {
    this.#ask(by, { type: 'replace', id, address: id, disk });
  }

  change(id: NodeId): void {
    const { mounted, simulation } = this.#world;
    const by = [...mounted.keys()].find((node) => simulation.isUp(node));
    if (by !== undefined) this.#ask(by, { type: 'remove', id });
  }

  #ask(by: NodeId, change: Change): void {
    this.#drivers.get(by)!.node.change(change, {}, { resolve: ignore, reject: ignore });
  }

  #admit(members: readonly Member[]): void {
    for (const { disk, replaces } of members) {
      if (replaces) this.#world.admit(disk);
      else if (disk !== '') this.#world.admitFirst(disk);
    }
  }
}

function valueIn(records: Records): number {
  const blocks = new Map([...records].filter(([key]) => key.startsWith('log/')));
  return Math.max(0, ...wordsIn(blocks).map(Number));
}

function describe(records: Records): string {
  const identity = stored(records, 'identity');
  const log = stored(records, 'log');
  const words = [`founders=${identity?.founders}`, identity?.since === undefined ? 'new' : 'admitted'];
  if (identity?.end) words.push(identity.end.code);
  for (const key of [...records.keys()].filter((each) => each.startsWith(multiKeys.peer(''))).sort()) {
    const record = decode(records, key);
    if (record?.type === 'peer') words.push(`peer/${record.id}=${record.disk}`);
  }
  if (!log) return words.join(' ');
  const { height, config } = log.head;
  words.push(`members=${describeMembers(config.members)}`, height > config.height ? 'settled' : 'unsettled');
  const next = decode(records, multiKeys.block(height + 1));
  const accepted = next?.type === 'block' ? next.block.members : undefined;
  if (accepted) words.push(`accepted=${describeMembers(accepted)}`);
  return words.join(' ');
}

function describeMembers(members: readonly Member[]): string {
  return members.map(({ id, disk, role }) => `${id}:${disk}:${role}`).join();
}
