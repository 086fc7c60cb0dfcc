// Connects `InstanceDiscovery` to a real server: its clock, its links and gRPC. An instance is a server that finds its
// peers through the option `discover`.
import { randomBytes } from 'node:crypto';
import { systemClock } from '@synod/kernel';
import type { NodeConnection } from '@synod/rpc/client';
import type { PeerLinks } from '@synod/rpc/server';
import type { Instances } from './application.js';
import { askAt, describe, type DiscoveryOptions, type QueryLimits } from './join-discovery.js';
import { InstanceDiscovery } from './internal/discovery/instance-discovery.js';
import type { DiscoveryPorts, InstanceDescription, LogState, Reply } from './internal/discovery/model.js';

interface ServerParts extends DiscoveryOptions {
  readonly links: Pick<PeerLinks<unknown>, 'connected' | 'missing' | 'addressOf' | 'refusalOf' | 'histories'>;
}

/** The log state that discovery assumes if the application has no `Instances.log`. */
const noLog: LogState = {
  height: 0,
  isSoleVoter: false,
  mostVoters: 0,
  hasMajority: false,
  knowsCluster: false,
  pledgedDisks: [],
};

/** Starts the discovery of a server that has recovered. `signal` ends its calls. */
export function discoverInstances(instances: Instances, parts: ServerParts, signal: AbortSignal): InstanceDiscovery {
  return new InstanceDiscovery(portsOf(instances, parts, signal));
}

function portsOf(instances: Instances, parts: ServerParts, signal: AbortSignal): DiscoveryPorts {
  const { cluster, server, members, links, events, tls } = parts;
  const lookUp = async (): Promise<readonly string[] | string> => {
    try {
      return await instances.addresses();
    } catch (error) {
      return error instanceof Error ? error.message : String(error);
    }
  };
  return {
    clock: systemClock,
    run: `${new Date().toISOString()} ${randomBytes(8).toString('hex')}`,
    own() {
      const { founding = [], view } = links.histories.gate?.claim ?? {};
      const log = instances.log?.();
      // An instance that counts as empty links only to a cluster that it has discovered or agreed to bootstrap. Only
      // `log` tells what it has agreed to, so without `log` it never counts as empty.
      const isEmpty = log !== undefined && founding.length === 0 && view?.role === 'empty joiner';
      return { ...(log ?? noLog), cluster, server, disk: members.disk?.identity ?? '', founding, isEmpty };
    },
    isNeeded: () => instances.isNeeded(),
    lookUp: (done) => void lookUp().then(done),
    ask: (address, done) => void askAt(address, tls, signal, askForProfile).then(done),
    linked: () => links.connected.map((id) => ({ id, address: links.addressOf(id)! })),
    notListening: () => links.missing.filter(({ reason }) => reason === 'connection refused').map(({ peer }) => peer),
    refusalOf: (peer) => links.refusalOf(peer),
    linkTo: (servers) => members.discover('instances', servers),
    found: (result, findings) => instances.found(result, findings),
    otherHistory: (peer, reason) => links.histories.noteOther(peer, reason),
    warn: (kind, message) => events.add('warn', kind, message),
  };
}

async function askForProfile(connection: NodeConnection, question: QueryLimits): Promise<Reply> {
  const { cluster, server, disk, servers, instance } = await describe(connection, question);
  if (instance) return { type: 'answer', profile: { cluster, server, disk, servers, ...instance } };
  if (disk === '') return { type: 'silence', reason: `${server} of cluster '${cluster}' has not opened a log` };
  // A server without the option `discover`, or of release 0.3.0, sends no `instance` description, so build one from its
  // status. Such a server does not check for copies of its disk, and so counts as `serving`.
  const { founding, height = 0, hasMajority } = await connection.status(question);
  const fromStatus: InstanceDescription = {
    run: '',
    phase: 'serving',
    founding: founding?.split(' ') ?? [],
    height,
    isSoleVoter: false,
    mostVoters: 0,
    hasMajority,
  };
  return { type: 'answer', profile: { cluster, server, disk, servers, ...fromStatus } };
}
