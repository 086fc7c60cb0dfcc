// The exhaustive searches of the bank, in which rivals compete for the first block.
import { loadWithOpenFields } from '../../../tools/mutants/open-fields.mjs';
import { ExhaustiveSearch, fixedLinks } from '../../simulator/test/order-search/exhaustive-search.js';
import type { Client, Delivery } from '../../simulator/test/order-search/model.js';
import { StateGraph } from '../../simulator/test/order-search/state-graph.js';
import { ledgerMachine } from '../src/machine.js';
import type { LedgerProtocol } from '../src/protocol.js';
import { bankModel, payer, type BankHistory, type BankModel } from './order-model.js';

const open = (await loadWithOpenFields(new URL('../src/machine.ts', import.meta.url))) as {
  ledgerMachine: typeof ledgerMachine;
};

export interface Bounds {
  /** The most ballots for the first block. */
  readonly ballots: number;
  readonly crashes: number;
  /** The messages that may arrive from peers, besides those of the two phases. A `refusal` is a nack without blocks. */
  readonly alsoArriving: readonly ('refusal' | 'nack' | 'commit')[];
  /** Default: `rivals`. */
  readonly payers?: readonly Client<LedgerProtocol>[];
}

/** The clocks stand still, so these waits end at once, and all others never. */
const noWaits = { gatherMs: 0, roundTimeoutMs: 0, turnMs: 0, backoffMs: 0 };
/** `Effects` holds the output of the last step. The others only time waits, resends and fetches. */
const ignoredClasses = [
  'Effects',
  'PeerResponsiveness',
  'RoundTimeout',
  'ProposerBackoff',
  'Transits',
  'PageTimeout',
  'CatchUp',
];
/** Both are short of money, and so lead rounds. The first block gives S1 enough if it holds the log of S3. */
const rivals = [payer('S1', 'short', ['15 to S3']), payer('S2', 'short', ['15 to S3'])];

function firstBlockModel(define: typeof ledgerMachine, { alsoArriving, payers = rivals }: Bounds): BankModel {
  const arriving: readonly string[] = ['prepare', 'promise', 'accept', 'accepted', 'withdraw', ...alsoArriving];
  const isLost = ({ server, from, message }: Delivery<LedgerProtocol>): boolean => {
    if (message.height > 1) return true;
    if (server === from) return false;
    const isRefusal = message.type === 'nack' && message.blocks.length === 0;
    return !arriving.includes(isRefusal ? 'refusal' : message.type);
  };
  const model = bankModel(define, payers, noWaits);
  return { ...model, startsLinked: false, delaysOwnMessages: false, longestWaitMs: 0, isLost };
}

/** Throws a counterexample. Returns the histories that have used all ballots. */
export function search(name: string, bounds: Bounds): BankHistory[] {
  const graph = new StateGraph(firstBlockModel(open.ledgerMachine, bounds), ignoredClasses);
  const { histories } = new ExhaustiveSearch(graph, {
    original: firstBlockModel(ledgerMachine, bounds),
    budget: { ...fixedLinks, crash: bounds.crashes },
    isBeyondBounds: ({ ballots }: BankHistory) => ballots.length > bounds.ballots,
    mostStates: 3_000_000,
  }).runAndPrint('The bank', name);
  return [...histories].filter(({ ballots }) => ballots.length === bounds.ballots);
}

export function winnersIn(histories: readonly BankHistory[]): Set<string> {
  return new Set(histories.flatMap(({ chain }) => chain[1]?.proposer ?? []));
}
