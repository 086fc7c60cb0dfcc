// A client that reads a copy of a store's files, for the command `synod` when it cannot reach the store itself.
import { SynodError } from '@synod/kernel';
import { replayInto } from '@synod/replica/internal/backup';
import type { Image } from '@synod/server/internal/backup';
import type { FullKv } from '../protocol/api.js';
import { KvClient } from '../client/kv-client.js';
import { lockOfKey } from '../client/locks/queue.js';
import { keysOf, rangeOf } from '../protocol/requests.js';
import { EtcdError } from '../protocol/errors.js';
import { isRead, type Backend, type Method, type pb, type Request, type Response } from '../protocol/protocol.js';
import { commandCodec } from '../store/commands.js';
import { KvMachine } from '../store/kv-machine.js';

/** Returns a read-only client of a copy of a store's files. See {@link backendOfCopy}. */
export async function clientOfCopy(images: readonly Image[], isAbandoned: boolean): Promise<FullKv> {
  return new KvClient(await backendOfCopy(images, isAbandoned), undefined);
}

/**
 * Replays a copy of a store's files, and returns a backend that reads keys and leases from the resulting state. The
 * backend refuses all other requests, and its leases never expire.
 *
 * @param isAbandoned - Whether to leave out the keys of locks. Set this only if no process runs the store, because
 * the holders must be gone.
 */
export async function backendOfCopy(images: readonly Image[], isAbandoned: boolean): Promise<Backend> {
  const machine = new KvMachine();
  await replayInto(images, machine, commandCodec);
  if (isAbandoned) dropLocks(machine);
  return {
    call: async (method, request) => read(machine, method, request),
    watch: () => {
      throw readOnly();
    },
    close: async () => {},
  };
}

function dropLocks(machine: KvMachine): void {
  const { kvs } = read(machine, 'range', rangeOf(keysOf('', true), { keysOnly: true }));
  for (const { key } of kvs.filter((kv) => lockOfKey(kv) !== undefined)) {
    const request = { ...keysOf(key), prevKv: false };
    machine.apply({ type: 'deleteRange', request, quotaBytes: Infinity }, { index: 0 });
  }
}

function read<M extends Method>(machine: KvMachine, method: M, request: Request<M>): Response<M> {
  const { leases } = machine.state;
  if (method === 'leaseLeases') return { header: undefined, leases: [...leases.keys()].map((ID) => ({ ID })) };
  if (method === 'leaseTimeToLive') {
    const { ID } = request as pb.LeaseTimeToLiveRequest;
    const { ttl = 0, ageMs = 0 } = leases.get(ID) ?? {};
    const TTL = BigInt(Math.max(0, Math.floor(ttl - ageMs / 1000)));
    return { header: undefined, ID, TTL, grantedTTL: BigInt(ttl), keys: [] };
  }
  const isOfKeys = method === 'range' || (method === 'txn' && isRead(method, request));
  if (!isOfKeys) throw readOnly();
  const result = method === 'range' ? machine.range(request as pb.RangeRequest) : machine.txn(request as pb.TxnRequest);
  if (typeof result === 'string') throw new EtcdError(result);
  return result;
}

function readOnly(): SynodError {
  return new SynodError('refused', 'this is a copy of the store, of which only keys and leases can be read');
}
