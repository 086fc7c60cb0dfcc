import type { LedgerProtocol } from '@synod/ledger';
import type { MultiProtocol } from '@synod/paxos/multi';
import type { RegisterProtocol } from '@synod/register';
import { Cluster, type AnyCluster } from '../run/cluster.js';
import { rules } from '../run/rules.js';
import { refusal, type Setup } from '../run/script.js';
import { Bank } from './bank.js';
import { MultiPaxosLog } from './multi-paxos.js';
import { Tokens } from './tokens.js';

/** Starts the servers of a setup. Throws `SynodError` if its file or one of its switches is refused. */
export function clusterFor(setup: Setup): AnyCluster {
  if (setup.file && setup.system !== 'bank') throw refusal('Only the bank plays transaction files.');
  const foreign = setup.rulesOff?.find((rule) => rules[rule].system !== setup.system);
  if (foreign) throw refusal(`The system "${setup.system}" has no switch by which ${rules[foreign].breach}.`);
  switch (setup.system) {
    case 'bank':
      return new Cluster<LedgerProtocol>(setup, (host) => new Bank(host));
    case 'tokens':
      return new Cluster<RegisterProtocol>(setup, (host) => new Tokens(host));
    case 'multi-paxos':
      return new Cluster<MultiProtocol>(setup, (host) => new MultiPaxosLog(host));
  }
}
