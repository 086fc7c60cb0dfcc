import { connect, type ReadSource, type RegisterValue } from '@synod/client';
import { SynodError, type Random } from '@synod/kernel';
import type { Tag } from '@synod/register';
import { drawIndex, seededRandom } from '@synod/simulator';
import { ServerConnection, type ServerAddress } from '@synod/transport/client';
import { Findings } from '../findings.js';
import type { WriterChoice } from '../plan.js';
import { writersOf } from '../register-keys.js';
import type { Ended, Subject, Verification } from '../subject.js';
import { KnownCells } from './known-cells.js';
import { valuesOf } from './random-value.js';

export interface RegisterTask {
  readonly kind: 'register';
  /** Ids are absent where they are not known yet. */
  readonly servers: readonly Partial<ServerAddress>[];
  readonly keys: readonly string[];
  readonly readShare: number;
  readonly readFrom: ReadSource;
  readonly valueBytes: number;
  readonly unary: boolean;
  /** With `unary`, each write goes directly to the key's writer; see `writersOf`. */
  readonly writer: WriterChoice;
  readonly seed: number;
  /** The name of this client process. */
  readonly name: string;
  /**
   * Every key is written once before the measurement. This process writes indexes `first`, `first + step` and so on.
   */
  readonly first: number;
  readonly step: number;
}

/** Reads and writes registers by the index of their key. */
export interface RegisterAccess {
  read(place: number): Promise<RegisterValue>;
  write(place: number, value: Uint8Array): Promise<{ readonly tag: Tag }>;
  close(): void | Promise<void>;
}

/** Reads and writes random registers, and checks each response against the known state. */
export class RegisterSubject implements Subject {
  readonly #access: RegisterAccess;
  readonly #keys: readonly string[];
  readonly #readShare: number;
  readonly #random: Random;
  readonly #nextValue: () => Uint8Array;
  readonly #findings = new Findings();
  readonly #known: KnownCells;

  constructor(
    access: RegisterAccess,
    {
      keys,
      readShare,
      valueBytes,
      seed,
      name,
    }: Pick<RegisterTask, 'keys' | 'readShare' | 'valueBytes' | 'seed' | 'name'>,
  ) {
    this.#access = access;
    this.#keys = keys;
    this.#known = new KnownCells(keys, this.#findings);
    this.#readShare = readShare;
    this.#random = seededRandom(seed, name);
    this.#nextValue = valuesOf(valueBytes, this.#random);
  }

  begin(ended: Ended): void {
    const place = drawIndex(this.#random, this.#keys.length);
    const floor = this.#known.floor(place);
    if (this.#random() < this.#readShare) {
      this.#access.read(place).then(
        ({ tag, value }) => {
          this.#known.read(place, tag, value, floor);
          ended('read');
        },
        (error: unknown) => ended('read', asSynodError(error)),
      );
    } else {
      const written = this.#nextValue();
      this.#access.write(place, written).then(
        ({ tag }) => {
          this.#known.wrote(place, tag, written, floor);
          ended('write');
        },
        (error: unknown) => ended('write', asSynodError(error)),
      );
    }
  }

  /** Writes this process's share of the keys once. Rejects with `SynodError`. */
  async fill({ first, step }: Pick<RegisterTask, 'first' | 'step'>): Promise<void> {
    const places = this.#keys.flatMap((_, place) => (place % step === first ? [place] : []));
    await inParts(places, async (place) => {
      const value = this.#nextValue();
      const { tag } = await this.#access.write(place, value);
      this.#known.wrote(place, tag, value, undefined);
    });
  }

  /** Reads back every register that has a known state. */
  async verify(): Promise<Verification> {
    await inParts(this.#known.places, (place) => this.#readBack(place));
    return this.#findings.result();
  }

  async close(): Promise<void> {
    await this.#access.close();
  }

  async #readBack(place: number): Promise<void> {
    const floor = this.#known.floor(place);
    const { tag, value } = await this.#access.read(place);
    this.#known.read(place, tag, value, floor);
    this.#findings.checked++;
  }
}

export async function openRegisters(task: RegisterTask): Promise<Subject> {
  return filled(new RegisterSubject(task.unary ? unaryAccess(task) : clientAccess(task), task), task);
}

/** Fills the registers, so that reads find values and a single writer's one-time query is not measured. */
export async function filled(
  subject: RegisterSubject,
  task: Pick<RegisterTask, 'first' | 'step'>,
): Promise<RegisterSubject> {
  await subject.fill(task);
  return subject;
}

/** Calls `each` for all items, in concurrent batches. */
async function inParts<T>(all: readonly T[], each: (one: T) => Promise<void>): Promise<void> {
  const atOnce = 256;
  for (let i = 0; i < all.length; i += atOnce) await Promise.all(all.slice(i, i + atOnce).map(each));
}

/** Uses the client library, which batches the requests of one turn of the event loop. */
function clientAccess({ servers, keys, readFrom }: RegisterTask): RegisterAccess {
  const client = connect({ servers: servers.map(({ id, address }) => ({ id, address: address! })), readFrom });
  const handles = keys.map((key) => client.register(key));
  return {
    read: (place) => handles[place]!.read(),
    write: (place, value) => handles[place]!.write(value),
    close: () => client.close(),
  };
}

/** Uses one gRPC call per operation. */
function unaryAccess({ servers, writer, keys }: RegisterTask): RegisterAccess {
  const connections = servers.map(({ address }) => new ServerConnection(address!));
  const writing = writersOf(writer, connections);
  let turn = 0;
  return {
    read: (place) => connections[turn++ % connections.length]!.registers.read(keys[place]!),
    write: async (place, value) => ({
      tag: await writing[place % writing.length]!.registers.write(keys[place]!, value),
    }),
    close: () => {
      for (const connection of connections) connection.close();
    },
  };
}

/** Rethrows anything but a `SynodError`, because it is a bug in this program. */
export function asSynodError(error: unknown): SynodError {
  if (error instanceof SynodError) return error;
  throw error;
}
