// Every order of messages within small bounds, and random orders within large ones. docs/internals/testing.md says what the
// bounds leave out, and test/order-model.ts what is checked.
import { describe, expect, test } from '@jest/globals';
import { loadWithOpenFields } from '../../../tools/mutants/open-fields.mjs';
import { ExhaustiveSearch, fixedLinks } from '../../simulator/test/order-search/exhaustive-search.js';
import type { Delivery } from '../../simulator/test/order-search/model.js';
import { randomWalks } from '../../simulator/test/order-search/random-walk.js';
import { StateGraph } from '../../simulator/test/order-search/state-graph.js';
import { bankModel, payer, type BankHistory, type BankModel } from '../test/order-model.js';
import { ledgerMachine } from './machine.js';
import type { LedgerProtocol } from './protocol.js';

const open = (await loadWithOpenFields(new URL('machine.ts', import.meta.url))) as {
  ledgerMachine: typeof ledgerMachine;
};

interface Bounds {
  /** The most ballots for the first block. */
  readonly ballots: number;
  readonly crashes: number;
  /** The messages that may arrive from peers, besides those of the two phases. A `refusal` is a nack without blocks. */
  readonly alsoArriving: readonly ('refusal' | 'nack' | 'commit')[];
  readonly mostStates: number;
}

const longestMs = 1_800_000;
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

function firstBlockModel(define: typeof ledgerMachine, { alsoArriving }: Bounds): BankModel {
  const arriving: readonly string[] = ['prepare', 'promise', 'accept', 'accepted', 'withdraw', ...alsoArriving];
  const isLost = ({ server, from, message }: Delivery<LedgerProtocol>): boolean => {
    if (message.height > 1) return true;
    if (server === from) return false;
    const isRefusal = message.type === 'nack' && message.blocks.length === 0;
    return !arriving.includes(isRefusal ? 'refusal' : message.type);
  };
  const model = bankModel(define, rivals, noWaits);
  return { ...model, startsLinked: false, delaysOwnMessages: false, longestWaitMs: 0, isLost };
}

describe('every order of messages commits one first block, and makes no money', () => {
  const searches: [string, Bounds][] = [
    ['with three ballots of two rivals', { ballots: 3, crashes: 0, alsoArriving: ['refusal'], mostStates: 200_000 }],
    ['with a crash among two rivals', { ballots: 2, crashes: 1, alsoArriving: [], mostStates: 200_000 }],
    ['with two crashes (large)', { ballots: 2, crashes: 2, alsoArriving: ['commit'], mostStates: 3_000_000 }],
    [
      'with a crash and three ballots (large)',
      { ballots: 3, crashes: 1, alsoArriving: ['refusal'], mostStates: 3_000_000 },
    ],
    [
      'with servers that learn the block from each other (large)',
      { ballots: 2, crashes: 1, alsoArriving: ['refusal', 'nack', 'commit'], mostStates: 3_000_000 },
    ],
  ];

  test.each(searches)(
    '%s',
    (_, bounds) => {
      const graph = new StateGraph(firstBlockModel(open.ledgerMachine, bounds), ignoredClasses);
      const { histories } = new ExhaustiveSearch(graph, {
        original: firstBlockModel(ledgerMachine, bounds),
        budget: { ...fixedLinks, crash: bounds.crashes },
        isBeyondBounds: ({ ballots }: BankHistory) => ballots.length > bounds.ballots,
        mostStates: bounds.mostStates,
      }).run();
      const afterAllBallots = [...histories].filter(({ ballots }) => ballots.length === bounds.ballots);
      const winners = afterAllBallots.flatMap(({ chain }) => chain[1]?.proposer ?? []);
      expect(new Set(winners)).toEqual(new Set(['S1', 'S2']));
    },
    longestMs,
  );
});

describe('random orders of messages, timers, crashes and broken links give one chain, and make no money', () => {
  const amounts = [4, 12, 4, 12, 4, 12, 4, 12];
  const clients = [
    ['S1', 'S2', 'S3'],
    ['S2', 'S3', 'S1'],
    ['S3', 'S1', 'S2'],
  ].flatMap(([from = '', next, previous]) => {
    const forwards = amounts.map((amount) => `${amount} to ${next}`);
    const backwards = amounts.map((amount) => `${amount - 1} to ${previous}`);
    return [payer(from, 'rejected', forwards, 'reject'), payer(from, 'queued', backwards, 'queue')];
  });

  test.each([
    ['in a few seeds', 70],
    ['in many seeds (large)', 5_000],
  ])(
    '%s',
    (_, seeds) => {
      const histories = randomWalks(bankModel(ledgerMachine, clients), { seeds, steps: 500 });
      expect(Math.max(...histories.map(({ chain }) => chain.length))).toBeGreaterThan(4);
    },
    longestMs,
  );
});
