import { systemClock, type Storage } from '@synod/kernel';
import { nothingDone } from '@synod/kernel/internal/error-fields';
import { realTime } from '@synod/kernel/internal/real-time';
import { multiKeys, multiRecordCodec } from '@synod/paxos/multi';
import { startServer, type RunningServer, type StoreConfiguration } from '@synod/server/embed';
import { backupSources } from '@synod/server/internal/backup';
import { setStoreAside } from '@synod/server/internal/instance-store';
import type { CheckedOptions } from '../check-options.js';
import { isRemoval, rejoinRecord } from '../node/rejoin.js';
import type { ReplicaNode } from '../node/replica-node.js';
import { sleep } from '../node/sleep.js';
import type { ExactOptions } from '../options.js';
import { Replica, type ReplicaParts } from '../replica.js';
import { logApplication } from './log-application.js';

/** The pause before a disk that was refused is replaced with another. */
const retryMs = 1_000;

/** The server behind a replica. With `discover`, one that is removed is followed by another on an empty store. */
export class ReplicaServer<Command, Result> implements ReplicaParts<Command, Result> {
  readonly server: ReplicaParts<Command, Result>['server'];
  node!: ReplicaNode<Command, Result>;
  readonly #options: ExactOptions<Command, Result>;
  readonly #checked: CheckedOptions;
  #running: RunningServer | undefined;
  #store!: StoreConfiguration;
  #replica: Replica<Command, Result> | undefined;
  #resolveEnded!: (error: Error | undefined) => void;
  #restarted: Promise<void> | undefined;
  #isStopped = false;

  constructor(options: ExactOptions<Command, Result>, checked: CheckedOptions) {
    const ended = new Promise<Error | undefined>((resolve) => (this.#resolveEnded = resolve));
    this.#options = options;
    this.#checked = checked;
    this.server = { id: options.id, ended, stop: () => this.#stop() };
  }

  async start(): Promise<Replica<Command, Result>> {
    await this.#run().catch((error: unknown) => this.#rejoin(error));
    this.#replica = new Replica(this);
    this.#offerBackups();
    return this.#replica;
  }

  #offerBackups(): void {
    if (this.#replica) backupSources.set(this.#replica, backupSources.get(this.#running!)!);
  }

  /** The state stays in memory from one server to the next, which therefore skips the blocks that it includes. */
  async #run(): Promise<void> {
    const previous = this.#running && this.node;
    const options = previous ? { ...this.#options, after: previous.included } : this.#options;
    let node!: ReplicaNode<Command, Result>;
    const server: RunningServer = await startServer({ ...options, cluster: this.#checked.cluster }, (instruments) => {
      const built = logApplication(options, this.#checked, instruments, {
        onFatal: (error) => server.fail(error),
        replica: () => this.#replica,
      });
      [node, this.#store] = [built.node, built.application.store];
      node.onChange = previous?.onChange;
      return built.application;
    });
    this.#running = server;
    this.node = node;
    // A stop that came during this start waits for it, and calls must stay refused meanwhile.
    if (this.#isStopped) node.close(nothingDone('unavailable', `${options.id} is stopping`));
    if (previous) node.takeOver(previous);
    this.#offerBackups();
    const replayed = new Promise<undefined>((resolve) => {
      if (!server.failed) node.replay(() => resolve(undefined));
    });
    const failure = await Promise.race([server.ended, replayed]);
    if (failure) {
      await server.stop();
      throw failure;
    }
    realTime.setImmediate(() => node.goLive()); // once the caller has the replica
    void server.ended.then((error) => {
      if (!error || (node.isLeaving && isRemoval(error))) this.#end(undefined);
      else this.#restarted = this.#rejoin(error).catch((failure: Error) => this.#end(failure));
    });
  }

  /** Throws the error again, unless it is the removal of an instance. */
  async #rejoin(error: unknown): Promise<void> {
    const { id, cluster, dataDirectory } = this.#options;
    const isStateWhole = !this.#running || this.node.isStateWhole;
    if (!this.#checked.instance || !isRemoval(error) || !isStateWhole) throw error;
    if (this.#isStopped) return this.#end(undefined);
    await this.#running?.stop();
    const contents = { records: [rejoinRecord()], isEmpty };
    const aside = await setStoreAside(dataDirectory, { cluster, node: id }, this.#store, contents);
    if (aside === undefined) await sleep(systemClock, retryMs);
    await this.#run().catch((next: unknown) => this.#rejoin(next));
    if (aside === undefined) return;
    this.node.report('warn', 'store-set-aside', `${id} was removed, and joins afresh. Its old store is in ${aside}`);
  }

  /** No further server follows. */
  #end(error: Error | undefined): void {
    this.#resolveEnded(error);
    this.node.cancelRejoin(error);
  }

  async #stop(): Promise<void> {
    this.#isStopped = true;
    this.node.cancelRejoin();
    if (this.#restarted) await this.#restarted;
    await this.#running!.stop();
  }
}

function isEmpty(store: Storage): boolean {
  const bytes = store.get(multiKeys.log);
  const record = bytes && multiRecordCodec.decode(multiKeys.log, bytes);
  return record?.type !== 'log' || record.head.height === 0;
}
