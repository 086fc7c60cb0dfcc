import { loadWithOpenFields } from '../../../tools/mutants/open-fields.mjs';
import { ExhaustiveSearch, fixedLinks, type Budget } from '../../simulator/test/order-search/exhaustive-search.js';
import type { Client } from '../../simulator/test/order-search/model.js';
import { StateGraph } from '../../simulator/test/order-search/state-graph.js';
import { registerMachine } from '../src/machine.js';
import type { RegisterProtocol } from '../src/protocol.js';
import { clientAt, registerModel } from './order-model.js';

export const open = (await loadWithOpenFields(new URL('../src/machine.ts', import.meta.url))) as {
  registerMachine: typeof registerMachine;
};

export const oneCrash: Budget = { ...fixedLinks, timer: 0, crash: 1 };
// S2 reads twice, so that an answer to its first read can arrive during the second, after a restart.
export const singleWriter = [
  clientAt('S1', 'write a', 'write b'),
  clientAt('S2', 'read', 'read'),
  clientAt('S3', 'read'),
];

/** Throws a counterexample. Returns the sequences of values that clients have seen by the time all calls have ended. */
export function search(name: string, writer: string, clients: Client<RegisterProtocol>[], budget: Budget): string[] {
  const graph = new StateGraph(registerModel(open.registerMachine, writer, clients));
  const options = { original: registerModel(registerMachine, writer, clients), budget, mostStates: 3_000_000 };
  const { histories } = new ExhaustiveSearch(graph, options).runAndPrint('A register', name);
  const finished = [...histories].filter((history) => history.open.length === 0);
  return finished.map(({ versions }) => versions.map(({ value }) => value).join(' '));
}
