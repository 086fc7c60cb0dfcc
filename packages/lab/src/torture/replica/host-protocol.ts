import { request } from 'node:http';
import { json } from 'node:stream/consumers';
import { SynodError, type ErrorCode, type NodeId } from '@synod/kernel';
import type { ReplicaOptions, ReplicaStatus } from '@synod/replica';
import type { Receipt, StoreState, Write } from './key-value-store.js';

/** The `--options` of a host process, as JSON. A server keeps them for all its restarts. */
export interface HostOptions extends Pick<
  ReplicaOptions<Write, Receipt>,
  'id' | 'address' | 'join' | 'listen' | 'tls' | 'console' | 'quorumTimeoutMs'
> {
  readonly servers?: ReplicaOptions<Write, Receipt>['servers'] | undefined;
  /** The interface on which it serves `HostCalls`, loopback by default. */
  readonly host?: string;
  /** The port on which it serves them. */
  readonly port: number;
  /** The file to which it appends every write that it applies. */
  readonly applyLog: string;
}

interface HostReport {
  readonly status: ReplicaStatus;
  readonly state: StoreState;
  /** Snapshots that this process has restored since its replica started. */
  readonly installed: number;
}

/** What a host serves: `POST /<name>` with the argument as JSON. */
export interface HostCalls {
  write(argument: { write: Write; id?: string; timeoutMs?: number }): Promise<Receipt>;
  read(argument: { timeoutMs?: number }): Promise<StoreState>;
  add(server: { id: NodeId; address: string }): Promise<void>;
  remove(server: NodeId): Promise<void>;
  report(argument: null): Promise<HostReport>;
}

export interface HostAnswer {
  readonly result?: unknown;
  readonly error?: { readonly code: ErrorCode; readonly message: string; readonly definite: boolean };
}

/** Longer than any time limit of the replica, so that it only ends calls to a paused process. */
const timeoutMs = 4000;

/** Calls a host. Rejects with the replica's `SynodError`, or with `unavailable` if there is no answer. */
export async function callHost<Name extends keyof HostCalls>(
  port: number,
  name: Name,
  argument: Parameters<HostCalls[Name]>[0],
  host = '127.0.0.1',
): Promise<Awaited<ReturnType<HostCalls[Name]>>> {
  const { result, error } = await new Promise<HostAnswer>((resolve, reject) => {
    const call = request({ host, port, method: 'POST', path: `/${name}`, timeout: timeoutMs });
    call.on('response', (response) => resolve(json(response) as Promise<HostAnswer>));
    call.on('timeout', () => call.destroy(new Error(`no answer within ${timeoutMs} ms`)));
    call.on('error', reject).end(JSON.stringify(argument));
  }).catch(({ code, message }: NodeJS.ErrnoException) => {
    throw new SynodError('unavailable', message, { definite: code === 'ECONNREFUSED' });
  });
  if (error) throw new SynodError(error.code, error.message, error);
  return result as Awaited<ReturnType<HostCalls[Name]>>;
}
