import { SynodError } from '@synod/kernel';
import type { BackupPage, Generation, PeerLinks } from '@synod/rpc/server';
import type { LevelStorage } from '@synod/storage';
import type { Application } from './application.js';
import { generationKey } from './data-directory.js';
import { pagesOf } from './internal/backup.js';
import type { EventLog } from './observation/event-log.js';
import type { ServedProtocol } from './served-protocol.js';

/** A server's part in backups: it sends its store, and keeps to the generation that a restore gave its cluster. */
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

  /** Must be called before the links start. */
  open(storage: LevelStorage): void {
    this.#storage = storage;
    const stored = storage.get(generationKey);
    if (stored) this.#generation.id = new TextDecoder().decode(stored);
    // While the server starts or stops the question fails. The handshake is repeated.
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
    // The scan included writes in flight. If a crash lost them, the server could decide otherwise before its peers are read.
    await new Promise<void>((resolve, reject) => storage.write([], (error) => (error ? reject(error) : resolve())));
  }

  /** An empty disk cannot know that its cluster was restored, so it takes the generation of peers of earlier releases. */
  async #adopt(generation: string, storage: LevelStorage): Promise<void> {
    if (!(await this.#application.backup?.isEmpty()) || this.#generation.id !== undefined) return;
    // Writes are ordered, so this one is durable before anything that the new peers send. The next write reports a failure.
    storage.write([{ key: generationKey, value: new TextEncoder().encode(generation) }], () => {});
    this.#generation.id = generation;
    this.#generation.onOther = undefined;
    // Links to peers of the former generation end, and the others are dialled at once.
    const { allowed } = this.#links;
    this.#links.switchLinks(allowed, false);
    this.#links.switchLinks(allowed, true);
    const message = `this empty disk joins the cluster that was restored from backup ${generation}`;
    this.#events.add('info', 'generation-adopted', message, { generation });
  }
}
