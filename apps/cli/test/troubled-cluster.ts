import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from '@jest/globals';
import { connect } from '@synod/client';
import { freeAddresses, loadCluster } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { openKv } from '@synod/kv';
import { startPaxosServer } from '@synod/paxos-server';
import { startRegisterServer } from '@synod/register-server';
import { startReplica } from '@synod/replica';
import { loadRegisterConfig } from '@synod/tokens';
import { runMain } from './run-main.js';

export type System = 'ledger' | 'registers' | 'replica' | 'kv';

interface Running {
  readonly ended: Promise<unknown>;
  stop(): Promise<unknown>;
  write(): Promise<unknown>;
}

export const ids = ['S1', 'S2', 'S3'];
const timeoutMs = 3_000;
const logger = { debug() {}, info() {}, warn() {}, error() {} };

/** Three servers of any system in this process, with what an operator does to break and to repair them. */
export class TroubledCluster {
  readonly servers: readonly { readonly id: string; readonly address: string }[];
  /** The client port of S1, if it is a key-value server. */
  readonly clientPort: string;
  readonly #system: System;
  readonly #folder: string;
  readonly #running = new Map<string, Running>();

  static async make(system: System): Promise<TroubledCluster> {
    const folder = await mkdtemp(join(tmpdir(), 'synod-troubled-'));
    const cluster = new TroubledCluster(system, folder, await freeAddresses(ids.length + 1));
    await cluster.configure();
    return cluster;
  }

  private constructor(system: System, folder: string, addresses: readonly string[]) {
    this.#system = system;
    this.#folder = folder;
    this.servers = ids.map((id, i) => ({ id, address: addresses[i]! }));
    this.clientPort = addresses.at(-1)!;
  }

  get file(): string {
    return this.path('cluster.yaml');
  }

  path(name: string): string {
    return join(this.#folder, name);
  }

  addressOf(id: string): string {
    return this.servers.find((server) => server.id === id)!.address;
  }

  /** Writes the file that later starts read. */
  async configure(changes: object = {}): Promise<void> {
    const registers = this.#system === 'registers' ? [{ key: 'key', writer: 'S1', readers: ['S2', 'S3'] }] : undefined;
    await writeFile(this.file, JSON.stringify({ cluster: 'team', servers: this.servers, registers, ...changes }));
  }

  /** Restarts those that run. */
  async start(names: readonly string[], options: object = {}): Promise<void> {
    for (const id of names) {
      await this.stop(id);
      this.#running.set(id, await this.#start(id, options));
    }
  }

  /** Resolves once all have taken part. */
  async bootstrap(options: object = {}): Promise<void> {
    await this.start(ids, options);
    await this.untilHealthy();
  }

  async stop(...names: string[]): Promise<void> {
    for (const id of names) {
      await this.#running.get(id)?.stop();
      this.#running.delete(id);
    }
  }

  async wipe(...names: string[]): Promise<void> {
    await this.stop(...names);
    for (const id of names) await rm(this.path(id), { recursive: true, force: true });
  }

  /** Starts a server that will be refused, and returns its error. */
  async refusalOf(id: string): Promise<string> {
    try {
      await this.start([id]);
      return String(await this.#running.get(id)!.ended);
    } catch (error) {
      return String(error);
    }
  }

  /** Runs a command that must succeed. */
  async synod(...args: string[]): Promise<void> {
    expect(await runMain(...args)).toMatchObject({ code: 0 });
  }

  async write(): Promise<void> {
    await this.#running.get('S1')!.write();
  }

  async untilHealthy(): Promise<void> {
    await this.untilStatus(0, /healthy/);
    await until(() => this.write().then(() => true), 'a write succeeds', { ignoreErrors: true });
  }

  async untilStatus(
    code: number | readonly number[],
    text: RegExp,
    flags = ['--connect', this.addressOf('S1')],
  ): Promise<void> {
    let last = '';
    const isShown = async (): Promise<boolean> => {
      const ran = await runMain('status', ...flags);
      last = ran.stdout + ran.stderr;
      return [code].flat().includes(ran.code) && text.test(last);
    };
    await until(isShown, 'the status fits', { timeoutMs: 20_000 }).catch((cause: unknown) => {
      throw new Error(`expected the exit code ${String(code)} and ${text}, but the status is:\n${last}`, { cause });
    });
  }

  async untilLogged(id: string, text: RegExp): Promise<void> {
    await until(async () => text.test(await readFile(this.path(`${id}/server.log`), 'utf8')), `${id} logs ${text}`);
  }

  async close(): Promise<void> {
    await Promise.all(ids.map((id) => this.stop(id)));
    await rm(this.#folder, { recursive: true, force: true, maxRetries: 5 });
  }

  async #start(id: string, options: object): Promise<Running> {
    const own = { id, dataDirectory: this.path(id), logger, ...options };
    if (this.#system === 'registers') {
      const server = await startRegisterServer({ config: await loadRegisterConfig(this.file), ...own });
      return { ended: server.ended, stop: () => server.stop(), write: () => this.#writeAsClient() };
    }
    const cluster = await loadCluster(this.file);
    if (this.#system === 'ledger') {
      const server = await startPaxosServer({ cluster, ...own });
      return { ended: server.ended, stop: () => server.stop(), write: () => this.#writeAsClient() };
    }
    const place = { cluster: cluster.id, servers: this.servers };
    if (this.#system === 'replica') {
      const replica = await startReplica({ ...place, apply: (word: string) => word, ...own });
      return { ended: replica.ended, stop: () => replica.stop(), write: () => replica.submit('word', { timeoutMs }) };
    }
    const kv = await openKv({ ...place, client: id === 'S1' ? this.clientPort : undefined, ...own });
    return {
      ended: kv.replica.ended,
      stop: () => kv.close(),
      write: () => kv.put('key', 'x'.repeat(500), { timeoutMs }),
    };
  }

  async #writeAsClient(): Promise<unknown> {
    const client = connect({ servers: [this.addressOf('S1')] });
    try {
      if (this.#system === 'registers') return await client.register('key').write(Buffer.from('value'), { timeoutMs });
      return await client.ledger.transfer({ from: 'S1', to: 'S2', amount: 1n }, { durability: 'committed', timeoutMs });
    } finally {
      client.close();
    }
  }
}
