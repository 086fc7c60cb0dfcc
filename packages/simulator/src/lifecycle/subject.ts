import type { Clock, MachineDefinition, NodeId, Observer, Protocol, Random } from '@synod/kernel';
import type { Simulation } from '../simulation.js';
import type { System } from '../system.js';

/** The records of a disk, by key. */
export type Records = ReadonlyMap<string, Uint8Array>;

/** The options with which the operator starts a server. */
export interface StartOptions {
  readonly role: 'founder' | 'joiner' | 'replacement';
  readonly founders: readonly NodeId[];
  readonly address: string;
}

/** What a system under an erring operator can use. */
export interface World<P extends Protocol> {
  readonly nodes: readonly NodeId[];
  readonly simulation: Simulation<P>;
  /** Reports that a node's disk has a word. `place` is its position, in a system that orders its words. */
  readonly holds: (node: NodeId, word: string, place?: string) => void;
}

/** A system that stores words, as its clients and its operator see it. A call that fails need not be answered. */
export interface LifecycleSubject<P extends Protocol> extends Pick<System, 'name' | 'subjectOf'> {
  /** Whether its servers can join, leave and move. Otherwise all nodes are founders. */
  readonly isDynamic: boolean;
  create(world: World<P>): {
    define(node: NodeId, options: StartOptions, random: Random, clock: Clock): MachineDefinition<P>;
    observer(node: NodeId): Observer<P>;
    write(node: NodeId, word: string, done: () => void): void;
    /** After `done`, the system has reported the word for this node if it was acknowledged before the call. */
    read(node: NodeId, word: string, done: () => void): void;
    /** Asks the node `by` to give a node's name to the disk that this has now. */
    replace(by: NodeId, node: NodeId, options: StartOptions): void;
    remove?(by: NodeId, node: NodeId): void;
    /** What a restore makes of one disk's records. Undefined if it cannot be backed up. */
    restore(records: Records, founders: readonly NodeId[]): Records | undefined;
    /** The words that a restored disk must hold. */
    wordsIn(records: Records): string[];
    /** The first node that must serve if these disks of one history run. Undefined unless they are certainly its majority. */
    serverAmong(disks: ReadonlyMap<NodeId, Records>): NodeId | undefined;
  };
}
