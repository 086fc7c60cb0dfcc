// The user of an etcd that demands one. A password on the command line would show in the list of processes and in the
// shell's history, so it comes from the environment. No error quotes either value.
import { Option } from 'commander';
import { SynodError } from '@synod/kernel';
import type { RemoteOptions } from '@synod/kv';

/** A flag that names a user, and the environment variable with that user's password. */
export interface UserFlag {
  readonly flag: string;
  readonly variable: string;
  /** Whether a name may contain a colon. Otherwise it is taken for etcdctl's `name:password`. */
  readonly allowsColon: boolean;
}

export const storeUser: UserFlag = { flag: '--user', variable: 'SYNOD_PASSWORD', allowsColon: false };
export const sourceUser: UserFlag = { flag: '--from-user', variable: 'SYNOD_FROM_PASSWORD', allowsColon: true };

export function userOption(): Option {
  return new Option('--user <name>', `user at an etcd, whose password is in ${storeUser.variable}`).conflicts('data');
}

/** The options of `openKv` for the value of such a flag. Throws `SynodError` `invalid_argument`. */
export function credentialsOf(
  user: string | undefined,
  { flag, variable, allowsColon }: UserFlag,
): Pick<RemoteOptions, 'user' | 'password'> {
  if (user === undefined) return {};
  const wrong = (problem: string): SynodError => new SynodError('invalid_argument', `${flag} ${problem}`);
  if (user === '') throw wrong('needs a name');
  if (user.includes(':') && !allowsColon) throw wrong(`takes only a name: put the password in ${variable}`);
  const password = process.env[variable];
  if (!password) throw wrong(`needs the password in ${variable}`);
  return { user, password };
}
