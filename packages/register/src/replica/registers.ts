import { SynodError, type Effects, type NodeId } from '@synod/kernel';
import type { Cell, KeyedCell } from './cell.js';
import { Cells } from './cells.js';
import { isSameSet, patternsIn, type Layout, type LayoutPattern } from '../layout/layout.js';
import type { Limits, Replication } from '../options.js';
import type { RegisterProtocol } from '../protocol.js';
import { registerKeys, rememberedCellKey, type CellRecord } from './records.js';
import { ReplicaSets, showReplicaSet, type ReplicaSet } from '../replica-set.js';
import { isNewer, type Timestamp } from '../timestamp.js';

export interface CellPage {
  readonly cells: readonly KeyedCell[];
  /** Where the next page begins; undefined after the last. */
  readonly next: number | undefined;
}

/**
 * The cells that this node holds. All are kept in memory, where a million registers of 16 bytes take about 130 MB. A
 * key is never removed, so its position in insertion order, by which pages are requested, is stable until the process
 * ends.
 */
export class Registers {
  readonly #sets: ReplicaSets;
  readonly #storedSets = new Set<number>();
  readonly #replicaSetOf: (key: string) => Replication | undefined;
  readonly #cells = new Cells();
  /**
   * Looks up a key's replica set in the current layout. Undefined until the layout first changes. It then overrides the
   * set number that is stored with each cell, which may be out of date.
   */
  #setInLayout: ((key: string) => ReplicaSet | undefined) | undefined;

  constructor(self: NodeId, members: readonly NodeId[], replicaSetOf: (key: string) => Replication | undefined) {
    this.#sets = new ReplicaSets(self, members);
    this.#replicaSetOf = replicaSetOf;
  }

  recoverSet(number: number, replication: Replication): void {
    this.#sets.recover(number, replication);
    this.#storedSets.add(number);
  }

  recoverCell(key: string, cell: CellRecord): void {
    this.#cells.keep(key, cell.set, cell);
  }

  /**
   * Ends the recovery of a node whose layout has never changed. Throws `SynodError` `config` if a stored register's
   * writer or replicas differ from the configured ones.
   */
  recovered(): void {
    for (const [key, set] of this.#cells.sets()) this.#demandSet(key, this.#sets.numbered(set));
  }

  #demandSet(key: string, stored: ReplicaSet): void {
    const replication = this.#replicaSetOf(key);
    const configured = replication && this.#sets.of(key, replication);
    if (configured !== stored) {
      throw new SynodError(
        'config',
        `key ${JSON.stringify(key)} has ${configured ? showReplicaSet(configured) : 'no replica set'}, ` +
          `but was stored with ${showReplicaSet(stored)}`,
      );
    }
  }

  setLayout(layout: Layout): void {
    const [patternOf, formerOf] = [patternsIn(layout), layout.previous && patternsIn(layout.previous)];
    const sets = new Map<LayoutPattern, Map<LayoutPattern | undefined, ReplicaSet>>();
    this.#setInLayout = (key) => {
      const pattern = patternOf(key);
      if (!pattern) return undefined;
      const former = formerOf ? formerOf(key) : pattern;
      const byFormer = sets.get(pattern) ?? sets.set(pattern, new Map()).get(pattern)!;
      if (!byFormer.has(former)) {
        const flags = { isSealed: !isSameSet(former, pattern), isHandedOver: pattern.isHandedOver ?? false };
        byFormer.set(former, { ...this.#sets.like(pattern), ...flags });
      }
      return byFormer.get(former);
    };
  }

  get size(): number {
    return this.#cells.size;
  }

  /** The replica set of a key, or undefined if no such register is configured. */
  setOf(key: string): ReplicaSet | undefined {
    if (this.#setInLayout) return this.#setInLayout(key);
    const number = this.#cells.setOf(key);
    if (number !== undefined) return this.#sets.numbered(number);
    const replication = this.#replicaSetOf(key);
    return replication && this.#sets.of(key, replication);
  }

  timestamp(key: string): Timestamp | undefined {
    return this.#cells.timestamp(key);
  }

  cell(key: string): Cell | undefined {
    return this.#cells.cell(key);
  }

  /** Whether a cell with this timestamp is newer than the one that this node holds. */
  lacks(key: string, timestamp: Timestamp): boolean {
    return isNewer(timestamp, this.#cells.timestamp(key));
  }

  /** Stores a cell if it is newer than the one that this node holds, so that a register's timestamp never decreases. */
  adopt(key: string, set: ReplicaSet, cell: Cell, effects: Effects<RegisterProtocol>): void {
    if (!this.lacks(key, cell)) return;
    if (!this.#storedSets.has(set.number)) {
      this.#storedSets.add(set.number);
      effects.put(registerKeys.set(set.number), { kind: 'set', writer: set.writer, replicas: set.replicas });
    }
    const { counter, writer, incarnation, value } = cell;
    const place = this.#cells.keep(key, set.number, cell);
    const record: CellRecord = { kind: 'cell', set: set.number, counter, writer, incarnation, value };
    effects.put(rememberedCellKey(key, place), record);
  }

  /**
   * Adopts a peer's cells of the keys that this node is a replica of. Also adopts the cells that a change of layout is
   * moving, because their new replicas may have to copy them from this node.
   */
  adoptAll(cells: readonly KeyedCell[], effects: Effects<RegisterProtocol>): void {
    for (const { key, cell } of cells) {
      const set = this.setOf(key);
      if (set && (set.isHere || set.isSealed)) this.adopt(key, set, cell, effects);
    }
  }

  /**
   * Returns one page of cells, starting at position `from` in insertion order. It skips the keys whose set fails
   * `isWanted`.
   */
  page(from: number, limits: Limits, isWanted: (set: ReplicaSet) => boolean): CellPage {
    const cells: KeyedCell[] = [];
    const last = Math.min(this.size, from + limits.pageCells);
    let bytes = 0;
    let at = from;
    for (; at < last; at++) {
      const key = this.#cells.keys[at]!;
      const set = this.setOf(key);
      if (!set || !isWanted(set)) continue;
      const cell = this.#cells.cell(key)!;
      bytes += cell.value?.length ?? 0;
      if (cells.length > 0 && bytes > limits.pageBytes) break;
      cells.push({ key, cell });
    }
    return { cells, next: at < this.size ? at : undefined };
  }
}
