import { MemoryStorage, NodeLoop, SynodError, type MemoryNetwork } from '@synod/kernel';
import { nothingDone } from '@synod/kernel/internal/error-fields';
import type { MultiOptions, MultiProtocol } from '@synod/paxos/multi';
import { restoreFrom } from '../apply/restore-from.js';
import { ReplicaNode, type ReplicaNodeOptions } from '../node/replica-node.js';
import { sleep } from '../node/sleep.js';
import type { ReplicaOptions } from '../options.js';
import { Replica } from '../replica.js';

/** How long `stop` waits for open calls, and then for another server to take the lead. */
const stopStepMs = 500;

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
  /** Its disk. Once the server has ended, this is what the next start finds. */
  storage: MemoryStorage;
  isRunning = true;
  /** What ended it, unless it was stopped. */
  cause: Error | undefined;
  readonly #options: MemoryServerOptions<Command>;
  readonly #node: ReplicaNode<Command, Result>;
  #loop: NodeLoop<MultiProtocol> | undefined;
  #onEnded!: (cause: Error | undefined) => void;
  #stopped: Promise<void> | undefined;

  constructor(options: MemoryServerOptions<Command>) {
    this.#options = options;
    this.storage = options.storage;
    this.#node = new ReplicaNode({
      ...options,
      machine: { ...options.machine, restore: restoreFrom(options.machine.restore) },
      invoke: (command, done) => this.#loop!.invoke(command, this.#whileRunning(done)),
      onFatal: (error) => this.end(error),
    });
    const ended = new Promise<Error | undefined>((resolve) => (this.#onEnded = resolve));
    const stop = () => (this.#stopped ??= this.#stop());
    this.replica = new Replica({ server: { id: options.log.self, ended, stop }, node: this.#node });
  }

  /** Resolves once the disk has been replayed. Rejects with what ended the server before that. */
  async start(): Promise<void> {
    const { clock, log, network, storage } = this.#options;
    const transport = network.transport(log.self);
    try {
      this.#loop = await NodeLoop.open({
        self: log.self,
        definition: this.#node.definition,
        storage,
        clock,
        transport: {
          start: this.#whileRunning((events) => transport.start(events)),
          send: this.#whileRunning((messages, number) => transport.send(messages, number)),
          announce: this.#whileRunning((number) => transport.announce(number)),
        },
        observer: { released: this.#whileRunning(this.#node.released) },
        onFatal: (error) => this.end(error),
      });
    } catch (error) {
      this.end(error as Error);
    }
    if (!this.isRunning) this.#endNode();
    else await Promise.race([this.replica.ended, new Promise<void>((resolve) => this.#node.replay(resolve))]);
    if (!this.isRunning) throw this.cause ?? new SynodError('unavailable', `${log.self} was stopped while it started`);
    clock.soon(() => this.#node.goLive());
  }

  /** Ends the server at once. */
  end(cause?: Error): void {
    if (!this.isRunning) return;
    this.isRunning = false;
    this.cause = cause;
    this.storage = new MemoryStorage(this.storage);
    this.#options.network.leave(this.replica.id);
    this.#endNode();
    this.#onEnded(cause);
  }

  /** The loop of a crashed server finishes its turn, which must have no visible effect. */
  #whileRunning<Args extends unknown[]>(task: (...args: Args) => void): (...args: Args) => void {
    return (...args) => {
      if (this.isRunning) task(...args);
    };
  }

  #endNode(): void {
    if (!this.#loop) return;
    void this.#loop.stop();
    this.#node.end(this.cause);
  }

  async #stop(): Promise<void> {
    if (!this.isRunning) return;
    this.#node.close(nothingDone('unavailable', `${this.replica.id} is stopping`));
    await this.#briefly(() => this.#node.inFlight === 0);
    let hasRetired = false;
    this.#node.retire(() => (hasRetired = true));
    await this.#briefly(() => hasRetired);
    await this.#loop?.stop();
    await new Promise<void>((resolve) => this.#options.clock.soon(resolve)); // its last messages are delivered
    this.end();
  }

  async #briefly(isDone: () => boolean): Promise<void> {
    const { clock } = this.#options;
    const deadline = clock.now() + stopStepMs;
    while (this.isRunning && !isDone() && clock.now() < deadline) await sleep(clock, 1);
  }
}
