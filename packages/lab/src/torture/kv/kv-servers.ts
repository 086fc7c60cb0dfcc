import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type { NodeId } from '@synod/kernel';
import { openKv, type Kv } from '@synod/kv';
import type { ReplicaStatus } from '@synod/replica';
import { binOf } from '../../local/bin-of.js';
import { LocalReplicas, type Host, type Member } from '../replica/local-replicas.js';

const limit = { timeoutMs: 4000 };

/** Processes of `synod-kv-server`. */
export class KvServers extends LocalReplicas {
  readonly keepRevisions: number;
  /** The log lines of installed snapshots. */
  readonly #installs = new Set<string>();

  constructor(directory: string, founders: readonly Host[], keepRevisions: number) {
    super(directory, founders, {
      module: binOf(createRequire(import.meta.url).resolve('@synod/kv-server/package.json')),
      args: ({ id, address, port, isFounder, servers }, data) => {
        const config = join(directory, `${id}.yaml`);
        const listed = isFounder ? servers : [...servers, { id, address }];
        writeFileSync(config, JSON.stringify({ cluster: 'torture', servers: listed }));
        return [
          ...['--config', config, '--id', id, '--data', data, '--client', `127.0.0.1:${port}`],
          ...['--keep-revisions', String(keepRevisions), '--allow-faults', '--quiet', ...(isFounder ? [] : ['--join'])],
        ];
      },
    });
    this.keepRevisions = keepRevisions;
    // A log is destroyed with its disk.
    this.onEnd(({ server }) => this.#readLog(server));
  }

  get snapshotsInstalled(): number {
    for (const server of this.running()) this.#readLog(server);
    return this.#installs.size;
  }

  endpointOf(server: NodeId): string {
    return `127.0.0.1:${this.portOf(server)}`;
  }

  /** Runs `work` with a client of this server alone. */
  async through<T>(server: NodeId, work: (kv: Kv) => Promise<T>): Promise<T> {
    const kv = await openKv({ endpoints: this.endpointOf(server), ...limit });
    return work(kv).finally(() => kv.close());
  }

  async statusOf(server: NodeId): Promise<ReplicaStatus> {
    return this.connection(server).replica.status(limit);
  }

  async commitWrite(server: NodeId): Promise<void> {
    await this.through(server, (kv) => kv.put('progress', server));
  }

  async addMember(through: NodeId, member: Member): Promise<void> {
    await this.connection(through).replica.addServer(member, limit);
  }

  async removeMember(through: NodeId, id: NodeId): Promise<void> {
    await this.connection(through).replica.removeServer(id, limit);
  }

  /** A restored snapshot came from a peer, if it is ahead of the log with which the process started. */
  #readLog(server: NodeId): void {
    const file = join(this.directoryOf(server), 'server.log');
    if (!existsSync(file)) return;
    let started = 0;
    const events = /^.*"kind":"(server-started|snapshot-restored)".*"height":"(\d+)"/gm;
    for (const [line, kind, height] of readFileSync(file, 'utf8').matchAll(events)) {
      if (kind === 'server-started') started = Number(height);
      else if (Number(height) > started) this.#installs.add(line);
    }
  }
}
