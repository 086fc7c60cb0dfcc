import { setTimeout as sleep } from 'node:timers/promises';
import { SynodError, type ErrorCode, type NodeId } from '@synod/kernel';
import type { NewMember, ReplicaConnection } from '@synod/transport/client';
import type { AddAnswer } from '../commands/operate/member-answers.js';
import { findClusters, onlyCluster } from './remote-cluster/find-clusters.js';
import { RemoteReplicas, type Responder } from './remote-cluster/remote-replicas.js';

/** Between two attempts. */
const pauseMs = 250;
/** How long a server may take to report its status. */
const statusMs = 2_000;
/** Errors that concern the server asked, not the change, so that a later attempt may succeed. */
const transient: readonly ErrorCode[] = ['unavailable', 'not_ready', 'deadline', 'removed', 'replaced'];

/** One attempt at a change. */
interface Attempt {
  readonly connection: ReplicaConnection;
  readonly timeoutMs: number;
  /** The outcome of an earlier attempt is unknown. */
  readonly mayHaveHappened: boolean;
}

/** Adds a server to the cluster of replicas at these addresses. Rejects with `SynodError`. */
export function addServer(addresses: readonly string[], server: NewMember, timeoutMs: number): Promise<AddAnswer> {
  return change(addresses, server.id, timeoutMs, async ({ connection, timeoutMs }) => {
    await connection.addServer(server, { timeoutMs });
    const status = await connection.status({ timeoutMs: statusMs }).catch(() => undefined);
    const role = status?.members.find(({ id }) => id === server.id)?.role;
    return { server: server.id, address: server.address, role: role ?? (server.learner ? 'learner' : 'joining') };
  });
}

/** Removes a server from the cluster of replicas at these addresses. Rejects with `SynodError`. */
export function removeServer(addresses: readonly string[], id: NodeId, timeoutMs: number): Promise<void> {
  return change(addresses, id, timeoutMs, ({ connection, timeoutMs, mayHaveHappened }) =>
    connection.removeServer(id, { timeoutMs }).catch((error: unknown) => {
      if (!(mayHaveHappened && error instanceof SynodError && error.code === 'unknown_server')) throw error;
    }),
  );
}

/** Sends a change to a server that has a majority, and repeats it until it succeeds, is refused or times out. */
async function change<T>(
  addresses: readonly string[],
  subject: NodeId,
  timeoutMs: number,
  send: (attempt: Attempt) => Promise<T>,
): Promise<T> {
  const end = performance.now() + timeoutMs;
  const left = (): number => Math.max(1, end - performance.now());
  // A server that hangs must leave time for the change.
  const waitMs = Math.min(statusMs, timeoutMs / 4);
  const replicas = await openReplicas(addresses, waitMs);
  let mayHaveHappened = false;
  try {
    for (; ; await sleep(pauseMs)) {
      const connection = choose((await replicas.inspect(waitMs)).responders, subject);
      let error = new SynodError('no_quorum', `no server has a majority after ${timeoutMs / 1000} s`);
      try {
        if (connection) return await send({ connection, timeoutMs: left(), mayHaveHappened });
      } catch (thrown) {
        if (!(thrown instanceof SynodError)) throw thrown;
        error = thrown;
      }
      mayHaveHappened ||= !error.definite;
      const mayPass = !connection || transient.includes(error.code) || (error.code === 'no_quorum' && !error.definite);
      if (mayPass && left() > pauseMs) continue;
      const late = `the change was not confirmed within ${timeoutMs / 1000} s; see synod cluster list`;
      const message = error.code === 'deadline' ? late : error.message;
      throw new SynodError(error.code, message, { definite: !mayHaveHappened, cause: error });
    }
  } finally {
    replicas.close();
  }
}

async function openReplicas(addresses: readonly string[], timeoutMs: number): Promise<RemoteReplicas> {
  const found = onlyCluster(await findClusters({ addresses }, timeoutMs));
  if (found.hasReplica) return new RemoteReplicas(found);
  throw new SynodError(
    'invalid_argument',
    `cluster ${found.id} has a fixed set of servers: only replicas can be added and removed; see synod cluster replace`,
  );
}

/** Prefers a server that the change does not concern, because a removed server stops, and then the leader. */
function choose(responders: readonly Responder[], subject: NodeId): ReplicaConnection | undefined {
  const rank = ({ status: { id, leader } }: Responder): number => (id === subject ? 2 : id === leader ? 0 : 1);
  return responders.filter(({ status }) => status.hasMajority).sort((a, b) => rank(a) - rank(b))[0]?.connection;
}
