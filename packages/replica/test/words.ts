import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freeAddresses } from '@synod/cluster';
import { startReplica, type Position, type Replica, type ReplicaOptions } from '../src/index.js';

type Options = ReplicaOptions<string, number>;

/** A replica whose state is the words it was given, in order. The result of a word is how many there are; `no` is refused. */
export interface Words extends Replica<string, number> {
  readonly words: string[];
  readonly positions: Position[];
}

/** Servers S1 to Sn of words, in this process, with their disks in a temporary directory. */
export class WordCluster {
  readonly servers: NonNullable<Options['servers']>;
  readonly #directory: string;
  readonly #replicas: Words[] = [];

  static async make(servers: number): Promise<WordCluster> {
    const addresses = await freeAddresses(servers);
    const directory = await mkdtemp(join(tmpdir(), 'synod-replica-'));
    return new WordCluster(
      addresses.map((address, i) => ({ id: `S${i + 1}`, address })),
      directory,
    );
  }

  constructor(servers: WordCluster['servers'], directory: string) {
    this.servers = servers;
    this.#directory = directory;
  }

  dataOf(id: string): string {
    return join(this.#directory, id);
  }

  async start(id: string, options: Partial<Options> = {}): Promise<Words> {
    const words: string[] = [];
    const positions: Position[] = [];
    const apply = (word: string, position: Position): number => {
      if (word === 'no') throw new Error('not that word');
      positions.push(position);
      return words.push(word);
    };
    const { servers } = this;
    const own = { cluster: 'words', servers, id, dataDirectory: this.dataOf(id), apply };
    const replica = Object.assign(await startReplica({ ...own, ...options }), { words, positions });
    this.#replicas.push(replica);
    return replica;
  }

  startAll(): Promise<Words[]> {
    return Promise.all(this.servers.map(({ id }) => this.start(id)));
  }

  async close(): Promise<void> {
    await Promise.all(this.#replicas.map((replica) => replica.stop()));
    await rm(this.#directory, { recursive: true, force: true });
  }
}
