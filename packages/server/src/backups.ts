import { SynodError } from '@synod/kernel';
import type { BackupPage, Generation, PeerLinks } from '@synod/rpc/server';
import type { LevelStorage } from '@synod/storage';
import type { Application } from './application.js';
import { generationKey } from './data-directory.js';
import { pagesOf } from './internal/backup.js';
import type { EventLog } from './observation/event-log.js';
import type { ServedProtocol } from './served-protocol.js';

/**
 * Streams a server's store for a backup. Also loads the cluster's generation, which identifies the backup that it was
 * restored from, and keeps the restored servers from linking to those of the old cluster.
 */
export class Backups<P extends ServedProtocol> {
  readonly #application: Application<P>;
  readonly #links: PeerLinks<P['message']>;
  readonly #events: EventLog;
  readonly #generation: Generation;
  #storage: LevelStorage | undefined;

  constructor(application: Application<P>, links: PeerLinks<P['message']>, generation: Generation, events: EventLog) {
    this.#generation = generation;
    this.#application = application;
    this.#links = links;
    this.#events = events;
  }

  /**
   * Loads the cluster's generation (see `generationKey`), if the store has one. Call it before the links start, because
   * their handshakes carry the generation.
   */
  open(storage: LevelStorage): void {
    this.#storage = storage;
    const stored = storage.get(generationKey);
    if (stored) this.#generation.id = new TextDecoder().decode(stored);
    // `#adopt` may fail while the server starts or stops. That is harmless, because the next handshake calls it again.
    else this.#generation.onOther = (generation) => void this.#adopt(generation, storage).catch(() => {});
  }

  async *pages(fromKey: string): AsyncGenerator<BackupPage> {
    const { backup, door } = this.#application;
    if (!backup) throw new SynodError('invalid_argument', 'this kind of server has no backups');
    if (door.refusal) throw door.refusal;
    const storage = this.#storage!;
    const { cluster, node: server, format } = storage.identity;
    if (!(await this.#application.ready())) {
      throw new SynodError('not_ready', `${server} is not ready: its disk is new, or it is still recovering`);
    }
    await backup.barrier?.();
    const replicaSets = backup.replicaSets.map((servers) => ({ servers: [...servers] }));
    const { founding } = this.#links.health.history;
    const store = {
      cluster,
      server,
      format,
      fingerprint: this.#generation.appendTo(backup.fingerprint ?? this.#application.fingerprint),
      replicaSets,
      founding,
    };
    yield { store, records: [] };
    try {
      yield* pagesOf(storage.scan({ from: fromKey, to: '\x7f' }));
    } catch (error) {
      if (!(error instanceof SynodError && error.code === 'corrupt')) throw error;
      const message = `the store of ${server} is damaged: ${error.message}. ${this.#application.store.whenDamaged}`;
      throw new SynodError('corrupt', message, { cause: error });
    }
    // Wait until all earlier writes are durable, because the scan included writes in flight. If a crash lost them, the
    // server could contradict this part of the backup before the stores of its peers are read.
    await new Promise<void>((resolve, reject) => storage.write([], (error) => (error ? reject(error) : resolve())));
  }

  /**
   * Lets an empty disk join a restored cluster whose servers run an earlier release. The disk cannot know which backup
   * the cluster was restored from, so it copies that backup's id (`generation`) from a peer.
   */
  async #adopt(generation: string, storage: LevelStorage): Promise<void> {
    if (!(await this.#application.backup?.isEmpty()) || this.#generation.id !== undefined) return;
    // There is no need to wait. Writes are ordered, so this one is durable before any data from the new peers. If it
    // fails, the next write reports that.
    storage.write([{ key: generationKey, value: new TextEncoder().encode(generation) }], () => {});
    this.#generation.id = generation;
    this.#generation.onOther = undefined;
    // Reconnect all links, so that they repeat their handshakes with the new generation at once.
    const { allowed } = this.#links;
    this.#links.switchLinks(allowed, false);
    this.#links.switchLinks(allowed, true);
    const message = `this empty disk joins the cluster that was restored from backup ${generation}`;
    this.#events.add('info', 'generation-adopted', message, { generation });
  }
}
