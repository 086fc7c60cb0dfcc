import type { ClientAccess } from '@synod/cluster';
import { checkAccess } from '@synod/cluster/check';
import { namesServer } from '@synod/rpc/internal/server-parts';
import type { AccessControl, Right, Role } from '@synod/rpc/server';
import type { ServerOptions } from '../options.js';

const admin: Role = { type: 'admin' };
const peer: Role = { type: 'peer' };

/**
 * Returns a function that maps a certificate to its role, or undefined if the server has no access rules. That function
 * calls `servers` for each check of a possible peer, because the membership may change. Throws `SynodError` `config`.
 */
export function rolesFor(
  { cluster, tls, access = cluster.access }: Pick<ServerOptions, 'cluster' | 'tls' | 'access'>,
  servers: () => readonly string[],
): AccessControl['roleOf'] {
  if (access === undefined) return undefined;
  const hasTls = (tls ?? cluster.tls) !== undefined;
  const { admins = [], peers = [], clients = {} } = checkAccess(access, { servers: cluster.servers, hasTls });
  const named = new Map<string | undefined, Role>([
    ...admins.map((name) => [name, admin] as const),
    ...Object.entries(clients).map(([name, access]) => [name, clientRole(access)] as const),
  ]);
  return (holder) =>
    named.get(holder.name) ?? ([...servers(), ...peers].some((id) => namesServer(holder, id)) ? peer : undefined);
}

/**
 * Builds a client's role from its access rules. `write` includes `read`, for keys and for tokens. `debit` includes
 * `statement`, which includes `balance`.
 */
function clientRole(access: ClientAccess): Role {
  const { open = [], debit = [], statement = [], balance = [], read = [], write = [], tokens = {} } = access;
  const { read: readTokens = [], write: writeTokens = [] } = tokens;
  const matchers: Record<Right, (subject: string) => boolean> = {
    open: matcher(open),
    debit: matcher(debit),
    statement: matcher([...statement, ...debit]),
    balance: matcher([...balance, ...statement, ...debit]),
    read: matcher([...read, ...write]),
    write: matcher(write),
    readToken: matcher([...readTokens, ...writeTokens]),
    writeToken: matcher(writeTokens),
  };
  return { type: 'client', allows: (right, subject) => matchers[right](subject) };
}

/**
 * Returns a test of whether a name matches any of the patterns. Each pattern is an exact name, or a prefix followed by
 * `*`.
 */
function matcher(patterns: readonly string[]): (subject: string) => boolean {
  const exact = new Set(patterns);
  const prefixes = patterns.filter((pattern) => pattern.endsWith('*')).map((pattern) => pattern.slice(0, -1));
  return (subject) => prefixes.some((prefix) => subject.startsWith(prefix)) || exact.has(subject);
}
