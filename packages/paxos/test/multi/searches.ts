// The exhaustive searches of Multi-Paxos. They finish because each has a scripted opening, no timers, and few kinds of messages.
import type { NodeId } from '@synod/kernel';
import { loadWithOpenFields } from '../../../../tools/mutants/open-fields.mjs';
import { ExhaustiveSearch, fixedLinks } from '../../../simulator/test/order-search/exhaustive-search.js';
import type { Script } from '../../../simulator/test/order-search/model.js';
import { StateGraph } from '../../../simulator/test/order-search/state-graph.js';
import { multiPaxos } from '../../src/multi/definition.js';
import type { Message } from '../../src/multi/protocol.js';
import { multiModel, type Setting } from './order-model.js';
import type { LogHistory } from './relations.js';

export interface Search extends Pick<Setting, 'workload' | 'opening'> {
  /** The kinds of messages that arrive, besides those of the two phases. */
  readonly alsoArriving?: readonly Message['type'][];
  readonly crashes?: number;
  /** Some history must satisfy this, or the search has missed its point. */
  readonly goal: (history: LogHistory) => boolean;
}

const open = (await loadWithOpenFields(new URL('../../src/multi/definition.ts', import.meta.url))) as {
  multiPaxos: typeof multiPaxos;
};

/** `MultiOutput` holds the output of the last step, and `Hash` the checksum of chunks that are on the disk too. */
const ignoredClasses = ['MultiOutput', 'Hash'];
/** Each copy of these would start new work, so that no search could finish. */
const arrivingOnce: readonly string[] = ['sync', 'forward', 'change', 'offer', 'blocks'];

/** Throws a counterexample. Returns whether the goal was reached. */
export function search(name: string, { workload, opening, alsoArriving = [], crashes = 0, goal }: Search): boolean {
  const arriving: readonly string[] = ['prepare', 'promise', 'accept', 'accepted', ...alsoArriving];
  const setting: Setting = {
    workload,
    opening,
    delaysOwnMessages: false,
    longestWaitMs: -1,
    isLost: ({ message }) => !arriving.includes(message.type),
    arrivesOnce: ({ type }) => arrivingOnce.includes(type),
  };
  const graph = new StateGraph(multiModel(open.multiPaxos, setting), ignoredClasses);
  const options = {
    original: multiModel(multiPaxos, setting),
    budget: { ...fixedLinks, crash: crashes },
    mostStates: 150_000,
  };
  const { histories } = new ExhaustiveSearch(graph, options).runAndPrint('Multi-Paxos', name);
  return [...histories].some(goal);
}

export const hasBlocks = (count: number) => (history: LogHistory) => history.chain.length > count;
export const hasAnswered = (count: number) => (history: LogHistory) =>
  hasBlocks(count)(history) && Object.keys(history.calls).length === 0;

/** Lets a server win an election among some servers, and loses all other messages. */
export function elect(script: Script, server: NodeId, ...others: NodeId[]): void {
  script.call(server, 'campaign');
  script.settle(server, ...others);
  script.loseAll();
}
