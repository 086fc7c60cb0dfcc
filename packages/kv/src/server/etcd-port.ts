import type { Socket } from 'node:net';
import { openClientPort, type ClientPortOptions } from '@synod/server/embed';
import { poll } from '../common/clock.js';
import { etcdVersion, type KvNode } from '../node/kv-node.js';
import { whyClosed } from './availability.js';
import { EtcdServices } from './etcd-services.js';

/**
 * The port's limits are high, because etcd's clients may keep a stream open for each watch, and expect all to be
 * accepted.
 */
const limits = { maxConcurrentStreams: 65_536, maxCalls: 65_536, maxSessionMemoryMiB: 512 };
/**
 * The port allows one open call per this many bytes of heap. A call takes about 13 KiB, so calls fill less than half of
 * the heap.
 */
const heapBytesPerCall = 32 << 10;
/** How long a stop waits for the calls of clients. */
export const graceMs = 1_000;
/** How often health is polled. The replica's `status` event is not enough: an import, for example, does not fire it. */
const healthMs = 100;

type Place = Pick<ClientPortOptions, 'address' | 'isSocket' | 'tls' | 'access' | 'clientCertificate'>;

export interface EtcdPort {
  readonly address: string;
  /** Serves a connection to a shared store's socket. */
  accept(connection: Socket): void;
  close(): Promise<void>;
}

/** How many calls may be open on one port of this node. */
export function maxCallsOf(node: KvNode): number {
  return Math.min(limits.maxCalls, Math.floor(node.heapBytes / heapBytesPerCall));
}

/**
 * Serves etcd's protocol from a node. `scheme` is the URL scheme of the peer addresses in the member list. Rejects with
 * `SynodError` `config`.
 */
export async function openEtcdPort(
  node: KvNode,
  scheme: string,
  place: Place,
  etcd = new EtcdServices(node, scheme),
): Promise<EtcdPort> {
  const { replica } = node;
  const { id } = replica;
  const events = { add: replica.log.bind(replica) };
  const probedState: ClientPortOptions['probedState'] = () => {
    const { members, divergence } = replica.status();
    return {
      whyClosed: whyClosed(node)?.message,
      whyStalled: replica.diskProblem,
      isLearner: members.some((member) => member.id === id && member.role !== 'voter'),
      whyDiverged: divergence?.verdict === 'diverged' ? divergence.message : undefined,
    };
  };
  const host = {
    services: etcd.services,
    backlog: etcd.backlog,
    limits: { ...limits, maxCalls: maxCallsOf(node) },
    etcdVersion,
    probedState,
  };
  const port = await openClientPort({ ...place, ...host, id, events }).catch((error: unknown) => {
    etcd.close();
    throw error;
  });
  let wasHealthy: boolean | undefined;
  const reportHealth = (): void => {
    const isServing = replica.reachesMajority && (!replica.isInstance || replica.status().ready === true);
    const isHealthy = isServing && !whyClosed(node) && replica.diskProblem === undefined;
    if (isHealthy !== wasHealthy) port.setServing(isHealthy);
    wasHealthy = isHealthy;
  };
  reportHealth();
  replica.on('status', reportHealth);
  const stopChecks = poll(node.clock, healthMs, reportHealth);
  return {
    address: port.address,
    accept: (connection) => port.accept!(connection),
    close() {
      stopChecks();
      replica.off('status', reportHealth);
      etcd.close();
      return port.close(graceMs);
    },
  };
}
