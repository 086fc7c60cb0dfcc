// Hosts a replica without ports or files, for the test cluster and for the in-memory key-value store.
import { MemoryStorage, NodeLoop, SynodError, type MemoryNetwork } from '@synod/kernel';
import type { MultiOptions, MultiProtocol } from '@synod/paxos/multi';
import { restoreFrom } from '../apply/restore-from.js';
import { ReplicaDriver } from '../node/driver.js';
import type { ReplicaNodeOptions } from '../node/replica-node.js';
import type { ReplicaOptions } from '../options.js';
import { Replica } from '../replica.js';
import { backupPagesOf } from './backup-pages.js';

/** How long `stop` waits for open calls. */
const callsMs = 500;

export interface MemoryServerOptions<Command> extends Pick<
  ReplicaNodeOptions<Command>,
  'clock' | 'quorumTimeoutMs' | 'report'
> {
  readonly log: MultiOptions;
  readonly machine: Pick<
    ReplicaOptions<Command, unknown>,
    'apply' | 'snapshot' | 'restore' | 'snapshotEvery' | 'codec' | 'version'
  >;
  readonly network: MemoryNetwork<MultiProtocol['message']>;
  readonly storage: MemoryStorage;
}

/** One run of a server in memory, from its start to its stop or crash. */
export class MemoryServer<Command, Result> {
  readonly replica: Replica<Command, Result>;
  /** The server's in-memory disk. Once the server has ended, this holds the data for its next start. */
  storage: MemoryStorage;
  isRunning = true;
  readonly #options: MemoryServerOptions<Command>;
  readonly #driver: ReplicaDriver<Command, Result>;
  readonly #replayed: Promise<void>;
  #loop: NodeLoop<MultiProtocol> | undefined;
  /** The error that ended the server. Undefined while it runs, and after a stop. */
  #cause: Error | undefined;
  #stopped: Promise<void> | undefined;

  constructor(options: MemoryServerOptions<Command>) {
    const id = options.log.self;
    let onReplayed!: () => void;
    let onEnded!: (cause: Error | undefined) => void;
    const ended = new Promise<Error | undefined>((resolve) => (onEnded = resolve));
    this.#replayed = new Promise((resolve) => (onReplayed = resolve));
    this.#options = options;
    this.storage = options.storage;
    this.#driver = new ReplicaDriver({ fail: (error) => this.end(error), onReplayed, onEnded });
    this.replica = new Replica(this.#driver, {
      id,
      ended,
      stop: () => (this.#stopped ??= this.#stop()),
      backupPages: () => backupPagesOf(this.storage, id),
    });
  }

  /** Resolves once the disk has been replayed. Rejects with what ended the server before that. */
  async start(): Promise<void> {
    try {
      this.#loop = await this.#openLoop();
    } catch (error) {
      this.end(error as Error);
    }
    if (this.isRunning) {
      this.#driver.serverStarted();
      await Promise.race([this.replica.ended, this.#replayed]);
    }
    if (this.isRunning) return;
    // The server may have ended while its loop was still opening, when `end` could not stop the loop yet.
    this.#endLoop();
    throw this.#cause ?? new SynodError('unavailable', `${this.replica.id} was stopped while it started`);
  }

  /** Ends the server at once. */
  end(cause?: Error): void {
    if (!this.isRunning) return;
    this.isRunning = false;
    this.#cause = cause;
    this.storage = new MemoryStorage(this.storage);
    this.#options.network.leave(this.replica.id);
    this.#endLoop();
    this.#driver.serverEnded(cause);
  }

  #openLoop(): Promise<NodeLoop<MultiProtocol>> {
    const { clock, log, machine, network, storage } = this.#options;
    const transport = network.transport(log.self);
    const definition = this.#driver.define({
      ...this.#options,
      machine: { ...machine, restore: restoreFrom(machine.restore) },
      invoke: (command, done) => this.#loop?.invoke(command, this.#whileRunning(done)),
    });
    return NodeLoop.open({
      self: log.self,
      definition,
      storage,
      clock,
      transport: {
        start: this.#whileRunning((events) => transport.start(events)),
        send: this.#whileRunning((messages, number) => transport.send(messages, number)),
        announce: this.#whileRunning((number) => transport.announce(number)),
      },
      observer: { released: this.#whileRunning(this.#driver.released) },
      onFatal: (error) => this.end(error),
    });
  }

  /**
   * Wraps a callback so that it does nothing once the server has ended. The loop of a crashed server still finishes its
   * turn, and that must have no visible effect.
   */
  #whileRunning<Args extends unknown[]>(task: (...args: Args) => void): (...args: Args) => void {
    return (...args) => {
      if (this.isRunning) task(...args);
    };
  }

  #endLoop(): void {
    void this.#loop?.stop();
    this.#driver.loopEnded(this.#cause);
  }

  async #stop(): Promise<void> {
    if (!this.isRunning) return;
    this.#driver.beginStop();
    await new Promise<void>((resolve) => this.#driver.finishWork(callsMs, resolve));
    await this.#loop?.stop();
    await new Promise<void>((resolve) => this.#options.clock.soon(resolve)); // lets the last messages arrive
    this.end();
  }
}
