import { blank, join, span, type Line } from '../layout/line.js';
import { barOf, type Bar } from '../layout/screen-layout.js';
import { lineWidth } from '../layout/width.js';
import { ledgerServers, registerNodes, registersTitle, servesLedger, topHeight, type Model } from '../model/model.js';
import { stateOf, type ServerModel } from '../model/server-model.js';
import { headCount } from './head-count.js';

/** The ids of clusters that nobody has named. The header has these words already. */
const defaultIds = ['', 'synod', 'bank', 'tokens'];

/** The whole cluster in one line: how many servers of each system are up, and how far the chain and the file are. */
export function header(model: Model, columns: number): Bar {
  const { cluster, servers, chain, plan } = model;
  const ids = cluster.split(', ').filter((id) => !defaultIds.includes(id));
  const isSealed = servers.some(({ reach, registers }) => reach === 'answers' && registers?.layoutChange === 'sealed');
  const name = join(span(' Synod', 'strong'), ids.length === 0 ? '' : span(` ${ids.join(', ')}`, 'quiet'));
  const state = join(
    chain.forks.length > 0 ? span('  ✗ FORK: see Blocks', 'bad') : '',
    servers.length === 0 ? span('  connecting …', 'quiet') : '',
    systemCount('bank', ledgerServers(model)),
    systemCount(registersTitle(model).toLowerCase(), registerNodes(model)),
    isSealed ? span('  ! layout is changing: moving keys are paused', 'warn') : '',
  );
  const right = join(
    servesLedger(model) ? ` block ${topHeight(model)} ` : '',
    plan ? `  set ${plan.begun} of ${plan.sets} ` : '',
  );
  // The state of the servers matters most, so the progress gives way to it first, and then the name.
  const left = join(name, state);
  if (lineWidth(left) + lineWidth(right) < columns) return { left, right };
  return barOf(lineWidth(left) <= columns ? left : state, blank, columns);
}

function systemCount(name: string, servers: readonly ServerModel[]): Line {
  return servers.length === 0 ? [] : join(`   ${name}`, headCount(servers.map(stateOf)));
}
