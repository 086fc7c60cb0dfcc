// Hosts a replica in this process, with a real store and real ports. `ReplicaDriver` decides when a server starts and ends.
import { SynodError, systemClock, type Storage } from '@synod/kernel';
import { multiKeys, multiRecordCodec } from '@synod/paxos/multi';
import { startServer, type RunningServer, type StoreConfiguration } from '@synod/server/embed';
import { setStoreAside } from '@synod/server/internal/instance-store';
import type { StoreNoteFields } from '../apply/store-note.js';
import type { CheckedOptions } from '../check-options.js';
import { doubtAtRejoin } from '../comparison/findings.js';
import { ReplicaDriver } from '../node/driver.js';
import { rejoinRecord } from '../node/rejoin.js';
import { sleep } from '../node/sleep.js';
import type { ExactOptions } from '../options.js';
import { Replica } from '../replica.js';
import { logApplication } from './log-application.js';
import { reachesMajority } from './progress.js';

/**
 * The pause before another attempt to rejoin, if the removed store was still empty. The cluster may refuse the next
 * store too, and the attempts must not run in a tight loop.
 */
const retryMs = 1_000;

/**
 * Starts and stops the server of one replica. If the cluster removes a server with `discover`, this class normally
 * starts another on an empty store.
 */
export class ReplicaServer<Command, Result> {
  readonly #options: ExactOptions<Command, Result>;
  readonly #checked: CheckedOptions;
  readonly #driver: ReplicaDriver<Command, Result>;
  readonly #replayed: Promise<undefined>;
  readonly #ended: Promise<Error | undefined>;
  /** The latest server that has started, and how its store is opened. */
  #running: RunningServer | undefined;
  #store: StoreConfiguration | undefined;
  /** Settles when the latest attempt to start a server has succeeded or failed. */
  #opening: Promise<void> | undefined;
  /** The object that the program gets. Undefined until the start has succeeded. */
  #replica: Replica<Command, Result> | undefined;

  constructor(options: ExactOptions<Command, Result>, checked: CheckedOptions) {
    let onReplayed!: () => void;
    let onEnded!: (error: Error | undefined) => void;
    this.#options = options;
    this.#checked = checked;
    this.#replayed = new Promise((resolve) => (onReplayed = () => resolve(undefined)));
    this.#ended = new Promise((resolve) => (onEnded = resolve));
    this.#driver = new ReplicaDriver({
      fail: (error) => this.#running!.fail(error),
      rejoin: () => {
        this.#opening = this.#rejoin().catch((error: Error) => this.#driver.serverEnded(error));
      },
      onReplayed,
      onEnded,
    });
  }

  /** Resolves once a server has replayed its disk. Rejects, with everything closed, if the replica ends before that. */
  async start(): Promise<Replica<Command, Result>> {
    this.#opening = this.#open().catch((error: Error) => this.#driver.serverEnded(error));
    const earlyEnd = this.#ended.then(
      (error) => error ?? new SynodError('unavailable', `${this.#options.id} was stopped while it started`),
    );
    const failure = await Promise.race([earlyEnd, this.#replayed]);
    if (failure) {
      await this.#running?.release(); // the caller may hold the lock of a shared store
      throw failure;
    }
    this.#replica = new Replica(this.#driver, {
      id: this.#options.id,
      ended: this.#ended,
      stop: () => this.#stop(),
      release: () => this.#release(),
      backupPages: () => this.#running!.backupPages(),
      diskProblem: () => this.#running?.diskProblem,
      reachesMajority: () => reachesMajority(this.#driver.node, (member) => this.#running?.responds(member) ?? false),
    });
    return this.#replica;
  }

  async #open(): Promise<void> {
    const driver = this.#driver;
    const server = await startServer({ ...this.#options, cluster: this.#checked.cluster }, (instruments) => {
      const application = logApplication(this.#options, this.#checked, instruments, driver, () => this.#replica);
      this.#store = application.store;
      return application;
    });
    this.#running = server;
    void server.ended.then((error) => driver.serverEnded(error));
    driver.serverStarted();
  }

  async #rejoin(): Promise<void> {
    const { id, cluster, dataDirectory, after = 0 } = this.#options;
    await this.#running?.stop();
    // A state that may be wrong must not rejoin. If a server has run in this process, the driver has checked that. But
    // if the removal was found while the store was being opened, no server has run. Only the old store can then tell
    // whether the program's saved state (`after`) was in doubt.
    const bringsUncheckedState = !this.#running && after > 0;
    const check = (store: Storage): void => {
      if (bringsUncheckedState && recordsDoubt(store)) throw new SynodError('diverged', doubtAtRejoin(id));
    };
    const contents = { records: [rejoinRecord()], isEmpty, check };
    const aside = await setStoreAside(dataDirectory, { cluster, node: id }, this.#store!, contents);
    const wasEmpty = aside === undefined;
    if (wasEmpty) await sleep(systemClock, retryMs);
    if (this.#driver.isStopRequested) return this.#driver.serverEnded();
    await this.#open();
    if (wasEmpty) return;
    const message = `${id} was removed, and joins afresh. Its old store is in ${aside}`;
    this.#driver.node.report('warn', 'store-set-aside', message);
  }

  async #stop(): Promise<void> {
    await this.#release();
    await this.#running!.stop();
  }

  /**
   * Refuses new calls, waits for any start in progress, and stops the server. The server then has the driver finish its
   * work through `ReplicaGate`, just as when an operator requests the stop.
   */
  async #release(): Promise<void> {
    this.#driver.beginStop();
    await this.#opening;
    await this.#running!.release();
  }
}

function isEmpty(store: Storage): boolean {
  const bytes = store.get(multiKeys.log);
  const record = bytes && multiRecordCodec.decode(multiKeys.log, bytes);
  return record?.type !== 'log' || record.head.height === 0;
}

/**
 * Whether the store records that its server had diverged, or knew of a difference between servers' states that no
 * majority had decided.
 */
function recordsDoubt(store: Storage): boolean {
  const key = multiKeys.note(0);
  const bytes = store.get(key);
  const record = bytes && multiRecordCodec.decode(key, bytes);
  if (record?.type !== 'note') return false;
  const { library } = JSON.parse(record.text) as StoreNoteFields;
  if (!library) return false;
  const { verdict, isDisputed = false, witnesses } = library.comparison;
  return verdict !== undefined || isDisputed || witnesses.some(({ difference }) => difference !== undefined);
}
