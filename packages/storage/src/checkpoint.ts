import { ByteReader, ByteWriter } from '@synod/kernel';
import { realTime } from '@synod/kernel/internal/real-time';
import type { Change } from './changes.js';
import type { JournalPosition } from './journal/entry.js';
import { CHECKPOINT_KEY, tableKey } from './layout.js';
import { seal, unseal } from './seal.js';
import type { Operation, Table } from './table.js';

const BYTES_PER_TURN = 2 << 20;

export function sealCheckpoint({ number, checksum }: JournalPosition): Uint8Array {
  return seal(CHECKPOINT_KEY, new ByteWriter().number(number).number(checksum).finish());
}

/** Decodes the journal position of a stored checkpoint. Throws `SynodError` `corrupt` if the record is damaged. */
export function unsealCheckpoint(sealed: Uint8Array): JournalPosition {
  const reader = new ByteReader(unseal(CHECKPOINT_KEY, sealed));
  const position = { number: reader.number(), checksum: reader.number() };
  reader.done();
  return position;
}

/**
 * Builds the LevelDB batch of a checkpoint, and returns the function that writes it. The batch holds the changed keys
 * and `covers`, the last journal entry that they include. Both must be in one synced write: LevelDB may leave an old
 * log file unsynced, so a separately synced position could survive a crash that loses the keys.
 *
 * The batch can be built over many turns of the event loop, so that a large checkpoint does not stall the node.
 * `perTurn` returns how many operations to add in the next turn. `changes` must not be modified meanwhile.
 */
export async function prepareCheckpoint(
  table: Table,
  changes: ReadonlyMap<string, Change>,
  covers: JournalPosition,
  perTurn: () => number,
): Promise<() => Promise<void>> {
  const batch = table.batch();
  let turnEnds = perTurn();
  for (const [key, change] of changes) {
    const stored = tableKey(key);
    if (change === null) batch.del(stored);
    else batch.put(stored, seal(stored, change));
    if (batch.length < turnEnds) continue;
    await realTime.endOfTurn();
    turnEnds = batch.length + perTurn();
  }
  batch.put(CHECKPOINT_KEY, sealCheckpoint(covers));
  return () => table.writeBatch(batch);
}

/**
 * Writes the same batch as `prepareCheckpoint`, for changes that are large rather than many. This function passes
 * LevelDB an array of operations, whose native memory is freed right after the write. The native memory of
 * `table.batch()` is freed only by the garbage collector, which does not know its size.
 */
export async function writeCheckpoint(
  table: Table,
  changes: ReadonlyMap<string, Change>,
  covers: JournalPosition,
): Promise<void> {
  const operations: Operation[] = [];
  let bytes = 0;
  for (const [name, change] of changes) {
    const key = tableKey(name);
    operations.push(change === null ? { type: 'del', key } : { type: 'put', key, value: seal(key, change) });
    bytes += change?.length ?? 0;
    if (bytes < BYTES_PER_TURN) continue;
    bytes = 0;
    await realTime.endOfTurn();
  }
  operations.push({ type: 'put', key: CHECKPOINT_KEY, value: sealCheckpoint(covers) });
  await table.write(operations);
}
