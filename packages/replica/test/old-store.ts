import { join } from 'node:path';
import { ByteWriter, type Storage, type StorageWrite } from '@synod/kernel';
import {
  makeBlock,
  paxosKeys,
  paxosRecordCodec,
  type Block,
  type Change,
  type PaxosRecord,
  type ValueCodec,
} from '@synod/paxos';
import { LevelStorage } from '@synod/storage';

const text: ValueCodec<string> = { write: (writer, value) => void writer.text(value), read: (reader) => reader.text() };

/** A chain of the format `replica-1`. Each block is given as its words by owner, and perhaps a change. */
export function oldChain(contents: readonly { words: Record<string, string[]>; change?: Change }[]): Block<string>[] {
  const sequences: Record<string, number> = {};
  let previous = 'genesis';
  return contents.map(({ words, change }, i) => {
    const entries = Object.entries(words).flatMap(([owner, own]) =>
      own.map((word) => ({
        owner,
        sequence: (sequences[owner] = (sequences[owner] ?? 0) + 1),
        value: JSON.stringify(word),
      })),
    );
    const ballot = { round: 10 * (i + 1), server: `S${1 + (i % 2)}` };
    const block = makeBlock({ height: i + 1, previous, ballot, entries, change }, text);
    previous = block.hash;
    return block;
  });
}

export const diskOf = (id: string): string => id.slice(1).padStart(16, '0');

/** The records of an established server of S1 to S3 that has committed `blocks`. `more` adds or overrides records. */
export function oldRecords(
  self: string,
  blocks: readonly Block<string>[],
  more: Record<string, PaxosRecord<string>> = {},
): StorageWrite[] {
  const records: Record<string, PaxosRecord<string>> = {
    [paxosKeys.identity]: { kind: 'identity', identity: diskOf(self), standing: 'established' },
  };
  for (const id of ['S1', 'S2', 'S3'])
    if (id !== self) records[paxosKeys.peer(id)] = { kind: 'peer', identity: diskOf(id) };
  for (const block of blocks) {
    const { height, hash, ballot, entries } = block;
    records[paxosKeys.block(height)] = { kind: 'block', block };
    records[paxosKeys.head] = { kind: 'head', height, hash };
    records[paxosKeys.promised] = { kind: 'promised', ballot, height };
    for (const { owner, sequence } of entries) records[paxosKeys.owner(owner)] = { kind: 'owner', sequence };
  }
  return Object.entries({ ...records, ...more }).map(([key, record]) => {
    const writer = new ByteWriter();
    paxosRecordCodec(text).encode(key, record, writer);
    return { key, value: writer.finish() };
  });
}

/** The record of which commands of a block threw. */
export function oldOutcomes(height: number, throws: [number, string | null][]): StorageWrite {
  const key = `outcomes/${height.toString(16).padStart(14, '0')}`;
  return { key, value: new ByteWriter().text(JSON.stringify(throws)).finish() };
}

export function write(storage: Storage, batch: StorageWrite[]): Promise<void> {
  return new Promise((resolve, reject) => storage.write(batch, (error) => (error ? reject(error) : resolve())));
}

/** Makes the data directory of a server of the cluster `words`, in the format `replica-1`. */
export async function writeOldStore(dataDirectory: string, node: string, records: StorageWrite[]): Promise<void> {
  const identity = { cluster: 'words', node, format: 'replica-1' };
  const storage = await LevelStorage.open({ directory: join(dataDirectory, 'store'), identity });
  await write(storage, [{ key: 'server/configuration', value: Buffer.from('S1 S2 S3') }, ...records]);
  await storage.close();
}
