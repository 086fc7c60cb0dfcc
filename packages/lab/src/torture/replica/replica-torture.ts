import { open } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type { NodeId } from '@synod/kernel';
import type { ReplicaStatus } from '@synod/replica';
import { monotonicTime } from '../../record/monotonic-time.js';
import type { Recorder } from '../../record/recorder.js';
import { Workload } from '../../record/workload.js';
import type { TortureSystem } from '../driver.js';
import type { TortureOptions } from '../report.js';
import { audit } from './audit.js';
import { onReplicas, type Clients } from './cluster-torture.js';
import { callHost, type HostOptions } from './host-protocol.js';
import type { StoreState } from './key-value-store.js';
import { LocalReplicas, type Host, type Member } from './local-replicas.js';
import { ReplicaClients } from './replica-clients.js';

const clientCount = 16;
const keys = ['k1', 'k2', 'k3', 'k4', 'k5'];

/** A small key-value store on replicas. Its history must be linearizable, and each write applied once. */
export const replicaTorture: TortureSystem = onReplicas({
  system: 'replica',
  servers: (directory, founders) => new ReplicaHosts(directory, founders),
  clients: clientsOf,
});

/** Processes that run `replica-host.ts`. */
class ReplicaHosts extends LocalReplicas {
  readonly applyLog: string;
  snapshotsInstalled = 0;
  /** By server: the count that its current process has last reported. */
  readonly #installed = new Map<NodeId, number>();

  constructor(directory: string, founders: readonly Host[]) {
    const applyLog = join(directory, 'applied.jsonl');
    super(directory, founders, {
      module: createRequire(import.meta.url).resolve('@synod/lab/replica-host'),
      args: ({ id, address, port, isFounder, servers }, data) => {
        const membership = isFounder ? { servers } : { address, join: servers.map((it) => it.address) };
        return [
          '--data',
          data,
          '--options',
          JSON.stringify({ id, port, applyLog, ...membership } satisfies HostOptions),
        ];
      },
    });
    this.applyLog = applyLog;
  }

  override launch(server: NodeId, flags?: readonly string[]): void {
    this.#installed.delete(server);
    super.launch(server, flags);
  }

  async statusOf(server: NodeId): Promise<ReplicaStatus> {
    const { status, installed } = await callHost(this.portOf(server), 'report', null);
    this.snapshotsInstalled += installed - (this.#installed.get(server) ?? 0);
    this.#installed.set(server, installed);
    return status;
  }

  async commitWrite(server: NodeId): Promise<void> {
    await callHost(this.portOf(server), 'write', { write: { key: 'progress', value: `${server}-${monotonicTime()}` } });
  }

  addMember(through: NodeId, member: Member): Promise<void> {
    return callHost(this.portOf(through), 'add', member);
  }

  removeMember(through: NodeId, id: NodeId): Promise<void> {
    return callHost(this.portOf(through), 'remove', id);
  }
}

function clientsOf(local: ReplicaHosts, recorder: Recorder, { seed, perSecond }: TortureOptions): Clients {
  const clients = new ReplicaClients(local, seed);
  const subjects = Array.from({ length: clientCount }, (_, i) => clients.subject(String(i)));
  const states = new Map<NodeId, StoreState>();
  return {
    work: (signal) => [
      new Workload({ recorder, subjects, clients: clientCount, keys, readShare: 0.5, perSecond, seed, signal }).run(),
      clients.repeat(signal),
    ],
    finish: () => readFinalStates(local, recorder, states),
    judge: async () => ({
      problems: await audit((await open(local.applyLog)).readLines(), clients.writes, states),
      repeats: clients.repeats,
    }),
  };
}

/** Reads every key at every server into the history, and keeps each server's state. */
async function readFinalStates(local: LocalReplicas, recorder: Recorder, states: Map<NodeId, StoreState>) {
  const client = recorder.client();
  for (const server of local.servers) {
    for (const key of keys) {
      client.invoke('read', key, null);
      const state = await local.retry(`${server} could not be read`, () => callHost(local.portOf(server), 'read', {}));
      client.ok(state.values[key] ?? null);
      states.set(server, state);
    }
  }
}
