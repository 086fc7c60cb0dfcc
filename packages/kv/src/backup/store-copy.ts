// A client that reads a copy of a store's files, for the command `synod` when it cannot reach the store itself.
import { SynodError } from '@synod/kernel';
import { replayInto } from '@synod/replica/internal/backup';
import type { Image } from '@synod/server/internal/backup';
import type { FullKv } from '../api.js';
import { KvClient } from '../client/kv-client.js';
import { keysOf } from '../client/requests.js';
import { EtcdError } from '../errors.js';
import { jobPrefixes, oncePrefixes } from '../jobs/keys.js';
import { isRead, type Backend, type Method, type pb, type Request, type Response } from '../protocol.js';
import { commandCodec } from '../store/commands.js';
import { KvMachine } from '../store/kv-machine.js';

/**
 * Its reads give the state at the end of the log, and it refuses all else. No lease ends in it.
 *
 * @param isAbandoned - No process runs the store. The locks of runs are then left out, because their holders are gone.
 */
export async function clientOfCopy(images: readonly Image[], isAbandoned: boolean): Promise<FullKv> {
  const machine = new KvMachine();
  await replayInto(images, machine, commandCodec);
  const locks = isAbandoned ? [jobPrefixes.lock, oncePrefixes.lock] : [];
  for (const prefix of locks) {
    const request = { ...keysOf(prefix, true), prevKv: false };
    machine.apply({ type: 'deleteRange', request, quotaBytes: Infinity }, { index: 0 });
  }
  const backend: Backend = {
    call: async (method, request) => read(machine, method, request),
    watch: () => {
      throw readOnly();
    },
    close: async () => {},
  };
  return new KvClient(backend, undefined);
}

function read<M extends Method>(machine: KvMachine, method: M, request: Request<M>): Response<M> {
  const isOfKeys = method === 'range' || (method === 'txn' && isRead(method, request));
  if (!isOfKeys) throw readOnly();
  const result = method === 'range' ? machine.range(request as pb.RangeRequest) : machine.txn(request as pb.TxnRequest);
  if (typeof result === 'string') throw new EtcdError(result);
  return result;
}

function readOnly(): SynodError {
  return new SynodError('refused', 'this is a copy of the store, of which only the keys can be read');
}
