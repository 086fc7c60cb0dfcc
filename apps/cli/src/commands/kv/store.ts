// What all `synod kv` commands share: their flags, and a client for the time of one command.
import { Option, type Command } from 'commander';
import { parseEndpoint } from '@synod/cluster/internal/endpoint';
import { SynodError } from '@synod/kernel';
import { openKv, type FullKv, type RemoteOptions } from '@synod/kv';
import type { AttachOptions } from '@synod/kv/internal/attach';
import { remoteTls, tlsOptionsOf } from '@synod/transport/internal/client-tls';
import type { ExitCode } from '../../exit-codes.js';
import { wholeNumberFrom } from '../arguments.js';
import { credentialsOf, storeUser, userOption } from '../etcd-user.js';
import { request } from '../request.js';
import { dataOption, withRequest, type RequestChoices } from '../target-options.js';

/** The flags of every `synod kv` command. */
export interface StoreChoices extends Pick<RequestChoices, 'timeout' | 'json'> {
  readonly connect: string;
  readonly data: string | undefined;
  readonly user: string | undefined;
}

/** Parses `--ttl`, within the limits of the servers. */
export const ttlSeconds: (text: string) => number = wholeNumberFrom(2, 9_000_000_000);

/** Adds the flags of {@link StoreChoices}. The TLS flags come with `--connect`. */
export function withStore(command: Command): Command {
  const connect = new Option('--connect <host:port,…>', "client addresses or URLs of the store's servers");
  command.addOption(connect.default('127.0.0.1:2379')).addOption(dataOption()).addOption(userOption());
  return withRequest(command);
}

export function storeIn({ connect, data, user, timeout }: StoreChoices): RemoteOptions | AttachOptions {
  if (data !== undefined) return { dataDirectory: data, timeoutMs: timeout };
  const tls = tlsOptionsOf(remoteTls());
  if (tls === undefined && connect.includes('https://')) throw new SynodError('config', '--connect: TLS needs --ca');
  return { endpoints: endpointsIn('--connect', connect), tls, timeoutMs: timeout, ...credentialsOf(user, storeUser) };
}

/** Splits a flag's list of endpoints. The client would refuse a wrong one too, but in the name of its own option. */
export function endpointsIn(flag: string, list: string): string[] {
  // The error below would quote the password.
  if (list.includes('@')) throw new SynodError('config', `${flag}: an address takes no user and no password`);
  const endpoints = list.split(',');
  const wrong = endpoints.find((endpoint) => !parseEndpoint(endpoint));
  if (wrong === undefined) return endpoints;
  throw new SynodError('config', `${flag}: ${JSON.stringify(wrong)} is not host:port, for example 127.0.0.1:2379`);
}

export async function clientOf(store: RemoteOptions | AttachOptions): Promise<FullKv> {
  if ('endpoints' in store) return openKv(store);
  const { attachShared } = await import('@synod/kv/internal/attach'); // slow to load
  return (await attachShared(store)).kv;
}

/** Runs `use` with a client, and reports a failure as `request` does. */
export function onStore(
  choices: StoreChoices,
  end: (code: ExitCode) => void,
  use: (kv: FullKv) => Promise<void>,
): Promise<void> {
  const run = async (): Promise<void> => useAndClose(await clientOf(storeIn(choices)), use);
  return request(run, { json: choices.json, end });
}

export async function useAndClose(kv: FullKv, use: (kv: FullKv) => Promise<void>): Promise<void> {
  try {
    await use(kv);
  } catch (error) {
    throw withLoginAdvice(error);
  } finally {
    await kv.close();
  }
}

/** Names the flag and the variable, if etcd wants a user or refuses the password. Returns any other error unchanged. */
function withLoginAdvice(error: unknown): unknown {
  if (!(error instanceof SynodError)) return error;
  const { flag, variable } = storeUser;
  const advised = (advice: string): SynodError =>
    new SynodError(error.code, `${error.message}: ${advice}`, { definite: error.definite, cause: error });
  if (error.message.includes('user name is empty')) return advised(`give ${flag}, and put its password in ${variable}`);
  if (error.message.includes('invalid user ID or password')) return advised(`check ${flag} and ${variable}`);
  return error;
}

/** Node decodes invalid UTF-8 on the command line as U+FFFD, which would name another key. */
export function keyText(text: string): string {
  if (text.includes('\ufffd'))
    throw new SynodError('invalid_argument', 'a key on the command line must be valid UTF-8');
  return text;
}
