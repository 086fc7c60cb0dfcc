import { join, span, type Line } from '../layout/line.js';
import { rate, shortBallot } from '../layout/text.js';
import { fitBoth } from '../layout/width.js';
import { servesLedger, servesRegisters, topHeight, type Model } from '../model/model.js';
import { stateOf } from '../model/server-model.js';
import { stateSigns } from '../views/server-sign.js';
import { countedState, headCount } from './head-count.js';

/** The whole cluster in one line: who is up, how far the chain is, who leads, how fast it goes. */
export function header(model: Model, columns: number): Line {
  const { cluster, servers, chain, set, plan } = model;
  const states = servers.map((server) => ({ id: server.id, state: stateOf(server) }));
  const stateNames = states.map(({ state }) => state);
  const counted = countedState(stateNames);
  const others = states.filter(({ state }) => state !== counted);
  const isSealed = servers.some(({ reach, registers }) => reach === 'answers' && registers?.layoutChange === 'sealed');
  const left = join(
    span(' Synod ', 'strong'),
    cluster === '' ? '' : span(`${cluster} `, 'quiet'),
    servers.length === 0 ? span(' connecting …', 'quiet') : headCount(stateNames),
    isSealed ? span('  ! layout is changing: moving keys are paused', 'warn') : '',
    ...others.map(({ id, state }) => span(`  ${stateSigns[state].sign} ${id} ${state}`, stateSigns[state].style)),
    chain.forks.length > 0 ? span('  ✗ FORK: see Blocks', 'bad') : '',
  );
  const leader = servers.find(({ reach, ledger }) => reach === 'answers' && ledger?.status.round);
  const round = leader?.ledger?.status.round;
  const right = join(
    ' ',
    round ? span(`▸ ${leader.id} leads ${shortBallot(round.ballot)} ${round.phase}  `, 'accent') : '',
    servesLedger(model) ? `height ${topHeight(model)}  ` : '',
    `${speed(model)}  `,
    plan ? span(`set ${set?.name ?? '–'} ${plan.begun}/${plan.sets} `, 'quiet') : '',
  );
  return fitBoth(left, right, columns);
}

/** The total rate of all servers. Transfers and operations are shown separately if the cluster has both. */
function speed(model: Model): string {
  const answering = model.servers.filter(({ reach }) => reach === 'answers');
  const transfers = answering.reduce((sum, { ledger }) => sum + (ledger?.performance.transfersPerSecond ?? 0), 0);
  const operations = answering.reduce(
    (sum, { registers }) => sum + (registers?.performance.operationsPerSecond ?? 0),
    0,
  );
  if (servesLedger(model) && servesRegisters(model)) return `${rate(transfers)} tx/s  ${rate(operations)} ops/s`;
  return `${rate(servesLedger(model) ? transfers : operations)}/s`;
}
