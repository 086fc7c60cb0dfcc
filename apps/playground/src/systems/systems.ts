import type { LedgerProtocol } from '@synod/ledger';
import type { MultiProtocol } from '@synod/paxos/multi';
import type { RegisterProtocol } from '@synod/register';
import { Cluster, type AnyCluster } from '../run/cluster.js';
import { refusal, type Setup } from '../run/script.js';
import { Bank } from './bank.js';
import { MultiPaxosLog } from './multi-paxos.js';
import { Tokens } from './tokens.js';

/** Starts the servers of a setup. Throws `SynodError` if its file is refused. */
export function clusterFor(setup: Setup): AnyCluster {
  if (setup.file && setup.system !== 'bank') throw refusal('Only the bank plays transaction files.');
  switch (setup.system) {
    case 'bank':
      return new Cluster<LedgerProtocol>(setup, (host) => new Bank(host));
    case 'tokens':
      return new Cluster<RegisterProtocol>(setup, (host) => new Tokens(host));
    case 'multi-paxos':
      return new Cluster<MultiProtocol>(setup, (host) => new MultiPaxosLog(host));
  }
}
