// The methods behind etcdctl's commands for operators.
import { createHash } from 'node:crypto';
import type { handleUnaryCall, UntypedHandleCall } from '@grpc/grpc-js';
import type { SynodError } from '@synod/kernel';
import { status } from '@synod/rpc/internal/grpc/status';
import { nextTurn, sleep } from '../common/clock.js';
import { EtcdError, hasCode, isTransient, StatusError } from '../protocol/errors.js';
import type { KvNode } from '../node/kv-node.js';
import { Revisions, sizeOf } from '../store/revisions.js';
import { endStatus, whyClosed } from './availability.js';
import { callOptions, type Port } from './serve-request.js';

/** The event loop gets a turn after so many bytes are hashed. */
const sliceBytes = 512 << 10;
const leaderPollMs = 20;

type Name = 'authenticate' | 'roleList' | 'defragment' | 'hashKv' | 'moveLeader' | 'memberRemove';

/** Returns the gRPC handlers by method. `scheme` is the URL scheme of the peer addresses in the member list. */
export function operatorCalls(port: Port, scheme: string): Record<Name, UntypedHandleCall> {
  const { node } = port;
  const { replica, clock } = node;
  const memberOf = (id: bigint) => node.members(scheme).find(({ ID }) => ID === id);
  const handler =
    <R>(run: (request: R) => Promise<object>): handleUnaryCall<R, object> =>
    ({ request }, respond) => {
      run(request).then(
        (response) => respond(null, { header: node.header(), ...response }),
        (error) => respond(endStatus(port, error)),
      );
    };
  return {
    // etcd's clients recognise this exact message, and continue without an authentication token.
    authenticate: handler(() => Promise.reject(refusal('authentication is not enabled'))),
    // Some clients call `RoleList` to test their connection, so it succeeds with an empty list.
    roleList: handler(async () => ({ roles: [] })),
    defragment: handler(async () => ({})),
    hashKv: handler(({ revision }: { revision: bigint }) => hashOf(node, Number(revision))),
    moveLeader: handler(async ({ targetID }: { targetID: bigint }) => {
      const target = memberOf(targetID);
      if (replica.status().leader !== replica.id) throw refusal('not leader');
      if (!target || target.isLearner) throw refusal('bad leader transferee');
      const deadline = clock.now() + callOptions.timeoutMs;
      while (replica.status().leader !== target.name) {
        if (clock.now() > deadline || replica.isStopping) throw new EtcdError('timedOut');
        replica.handOver(target.name);
        await sleep(clock, leaderPollMs);
      }
      return {};
    }),
    memberRemove: handler(async ({ ID }: { ID: bigint }) => {
      await replica.sync(callOptions);
      const member = memberOf(ID);
      const notFound = new StatusError(status.NOT_FOUND, 'etcdserver: member not found');
      if (!member) throw notFound;
      await replica.removeServer(member.name, callOptions).catch((error: SynodError) => {
        if (hasCode(error, 'unknown_server')) throw notFound;
        const { definite, message } = error;
        // Here `no_quorum` is a refusal and not an outage. A call with a timeout gets that code only from a leader that
        // cannot reach a majority of the voters that would remain.
        const isRefused = definite && (hasCode(error, 'no_quorum') || !isTransient(error));
        throw isRefused ? refusal(message) : error;
      });
      return { members: node.members(scheme).filter((each) => each.ID !== ID) };
    }),
  };
}

function refusal(text: string): StatusError {
  return new StatusError(status.FAILED_PRECONDITION, `etcdserver: ${text}`);
}

/** Hashes the history from the last compaction up to a revision; 0 is the current one. */
async function hashOf(node: KvNode, wanted: number): Promise<object> {
  if (!node.isJoining) await node.replica.sync(callOptions);
  const closed = whyClosed(node);
  if (closed) throw closed;
  const { store } = node.machine.state;
  const [header, compacted, revision] = [node.header(), store.compacted, wanted > 0 ? wanted : store.revision];
  if (revision > store.revision) throw new EtcdError('futureRevision');
  if (revision < compacted) throw new EtcdError('compacted');
  const hash = createHash('sha256');
  let bytes = 0;
  for (const change of Revisions.view(store)) {
    const { key, value, create, mod, version, lease } = change;
    if (mod > revision) break;
    hash.update(`${key.length},${value.length},${create},${mod},${version},${lease},${key}${value}`, 'latin1');
    bytes += sizeOf(change);
    if (bytes < sliceBytes) continue;
    bytes = 0;
    await nextTurn(node.clock);
  }
  return {
    header,
    hash: hash.digest().readUInt32BE(),
    compactRevision: BigInt(compacted),
    hashRevision: BigInt(revision),
  };
}
