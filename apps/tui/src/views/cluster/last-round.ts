import { blank, join, line, span, type Line, type Span } from '../../layout/line.js';
import { showBallot } from '../../layout/text.js';
import { ledgerServers, type Model } from '../../model/model.js';
import type { Round } from '../../model/rounds.js';
import type { ServerModel } from '../../model/server-model.js';

/** The ballot and the phase of the round that a server leads, or the outcome of the last one that it has led. */
export function lastRound({ id, ledger }: ServerModel, { rounds }: Model): Line {
  if (!ledger) return blank;
  const { round: running, promised } = ledger.status;
  if (running) return line(`${showBallot(running.ballot)} ▸ ${running.phase}`, 'accent');
  const traced = rounds.findLast(({ leader }) => leader === id);
  if (traced) return join(ballotOf(traced), ' ', outcomes[traced.phase]);
  // A round that ran before the UI was opened has left only its ballot.
  return promised.server === id ? line(showBallot(promised)) : blank;
}

const outcomes: Readonly<Record<Round['phase'], Span>> = {
  committed: span('committed', 'good'),
  empty: span('no block', 'quiet'),
  prepare: span('undecided', 'warn'),
  accept: span('undecided', 'warn'),
};

/** Lists the servers that answered in the latest Paxos round. The list is empty if no round was seen. */
export function roundVotes(model: Model): Line[] {
  const round = model.rounds.at(-1);
  if (!round) return [];
  const { promised, accepted, refused } = round;
  const servers = ledgerServers(model).length;
  const votes = `${promised.length} of ${servers} promised, ${accepted.length} accepted`;
  const refusals = refused.length === 0 ? '' : span(`, refused by ${refused.join(' ')}`, 'warn');
  return [join(` Round ${ballotOf(round)}: ${votes}`, refusals)];
}

/** A subject reads `ballot (1, S1), height 1`. */
function ballotOf({ subject }: Round): string {
  return /\(.*\)/.exec(subject)?.[0] ?? subject;
}
