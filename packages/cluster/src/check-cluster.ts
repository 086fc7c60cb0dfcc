import { dirname, resolve } from 'node:path';
import { compareNatural, type NodeId } from '@synod/kernel';
import { checkRoles } from './check-access.js';
import type { AccessConfig, AccountConfig, Cluster, RegisterConfig } from './cluster.js';
import { configError, quote, type FieldPath } from './config-error.js';
import { genesis } from './fingerprint.js';
import { accessSchema, clusterSchema, maxBalance, type WrittenCluster } from './schema.js';
import type { Problem, Shape } from './shapes.js';

const defaultInitial = 100n;
const needsTls = 'needs tls, because callers are known by their certificates';

/** Words that stand where names stand, in commands and in `writer: any`. */
const reservedNames = new Set(['all', 'any']);

/**
 * Makes a cluster of what a file says, scalars being text. Throws `SynodError` `config` for the first thing that is
 * wrong; `file` begins its message.
 */
export function checkCluster(written: unknown, file: string): Cluster {
  const refuse = (path: FieldPath, what: string) => configError(file, path, what);
  const parsed = parse(clusterSchema, written, refuse);
  const { cluster: id, servers, ledger = {}, registers = [], tokens, access } = parsed;

  checkNames(servers, ['servers'], refuse);
  checkAddresses(servers, refuse);
  const tls = readTls(parsed, file, refuse);
  const ids = new Set(servers.map((server) => server.id));
  const accounts = readAccounts(ledger, ids, refuse);
  if (access && !tls) throw refuse(['access'], needsTls);
  if (access) checkRoles(access, { servers }, refuse);
  return {
    id,
    servers: servers
      .map(({ id, address, admin, tls }) => ({ id, address, admin, ...(tls && { tls: beside(file, tls) }) }))
      .sort(byId),
    ledger: { initial: ledger.initial ?? defaultInitial, accounts, genesis: genesis(id, accounts) },
    registers: readRegisters(registers, ids, refuse),
    tokens,
    ...(tls && { tls }),
    ...(access && { access }),
  };
}

/** Checks the `access` option of a server. Throws `SynodError` `config`, in one line that names the field. */
export function checkAccess(
  written: unknown,
  { servers, hasTls }: Pick<Cluster, 'servers'> & { readonly hasTls: boolean },
): AccessConfig {
  const refuse: Refuse = (path, what) => configError('options of the server', path, what);
  const access = parse(accessSchema, written, (path, what) => refuse(['access', ...path], what));
  if (!hasTls) throw refuse(['access'], needsTls);
  checkRoles(access, { servers }, refuse);
  return access;
}

function parse<T>(schema: Shape<T>, written: unknown, refuse: Refuse): T {
  const problems: Problem[] = [];
  const parsed = schema.read(written, [], problems);
  // A misspelt key is also a missing one: the misspelling says more.
  const problem = problems.find(({ isUnknownKey }) => isUnknownKey) ?? problems[0];
  if (problem) throw refuse(problem.path, problem.message);
  return parsed;
}

type Refuse = (path: FieldPath, what: string) => Error;

function readTls({ tls, servers }: WrittenCluster, file: string, refuse: Refuse): Cluster['tls'] {
  if (!tls) {
    const own = servers.findIndex((server) => server.tls);
    if (own >= 0) throw refuse(['servers', own, 'tls'], 'needs a tls section, for example tls: {ca: certs/ca.pem}');
    return undefined;
  }
  const { clientCertificate, ...paths } = tls;
  if (paths.cert !== undefined || paths.key !== undefined || servers.some((server) => !server.tls)) {
    if (paths.cert === undefined) throw refuse(['tls', 'cert'], 'is missing, for example certs/{id}.pem');
    if (paths.key === undefined) throw refuse(['tls', 'key'], 'is missing, for example certs/{id}.key');
  }
  return { ...beside(file, paths), ...(clientCertificate && { clientCertificate }) };
}

/** Resolves paths that are relative to a file. */
function beside<T extends Record<string, string>>(file: string, paths: T): T {
  return Object.fromEntries(Object.entries(paths).map(([field, path]) => [field, resolve(dirname(file), path)])) as T;
}

function readAccounts(
  { initial = defaultInitial, accounts }: NonNullable<WrittenCluster['ledger']>,
  servers: ReadonlySet<NodeId>,
  refuse: Refuse,
): AccountConfig[] {
  const path = ['ledger', 'accounts'];
  checkNames(accounts ?? [], path, refuse);
  for (const [i, { home }] of (accounts ?? []).entries()) checkServer(home, servers, [...path, i, 'home'], refuse);

  const written = accounts ?? [...servers].map((id) => ({ id, home: id, initial: undefined }));
  const read = written.map((account) => ({ ...account, initial: account.initial ?? initial })).sort(byId);
  const sum = read.reduce((total, account) => total + account.initial, 0n);
  if (sum > maxBalance) {
    throw refuse(['ledger'], `the initial balances add up to ${sum}: the total must be at most ${maxBalance}`);
  }
  return read;
}

function readRegisters(
  registers: NonNullable<WrittenCluster['registers']>,
  servers: ReadonlySet<NodeId>,
  refuse: Refuse,
): RegisterConfig[] {
  const keys = new Set<string>();
  return registers.map(({ key, writer, readers }, i) => {
    const path = ['registers', i];
    if (keys.has(key)) throw refuse([...path, 'key'], `${quote(key)} appears twice: keys must be unique`);
    keys.add(key);
    if (writer !== 'any') checkServer(writer, servers, [...path, 'writer'], refuse, ' or any');
    for (const [j, reader] of readers.entries()) checkServer(reader, servers, [...path, 'readers', j], refuse);
    return { key, writer, readers: [...new Set(readers)].sort(compareNatural) };
  });
}

function checkNames(named: readonly { readonly id: string }[], path: FieldPath, refuse: Refuse): void {
  const seen = new Set<string>();
  for (const [i, { id }] of named.entries()) {
    if (reservedNames.has(id.toLowerCase())) {
      throw refuse([...path, i, 'id'], `${quote(id)} is a reserved word in commands: choose another name`);
    }
    if (seen.has(id)) throw refuse([...path, i, 'id'], `${quote(id)} appears twice: ids must be unique`);
    seen.add(id);
  }
}

function checkAddresses(servers: WrittenCluster['servers'], refuse: Refuse): void {
  const users = new Map<string, string>();
  for (const [i, server] of servers.entries()) {
    for (const field of ['address', 'admin'] as const) {
      const address = server[field]?.toLowerCase();
      if (address === undefined) continue;
      const user = users.get(address);
      if (user !== undefined) {
        throw refuse(['servers', i, field], `${quote(server[field])} is ${user} already: addresses must be unique`);
      }
      users.set(address, `the ${field} of ${server.id}`);
    }
  }
}

function checkServer(id: string, servers: ReadonlySet<NodeId>, path: FieldPath, refuse: Refuse, or = ''): void {
  if (servers.has(id)) return;
  throw refuse(
    path,
    `${quote(id)} is not a server: expected one of ${[...servers].sort(compareNatural).join(', ')}${or}`,
  );
}

function byId(a: { readonly id: string }, b: { readonly id: string }): number {
  return compareNatural(a.id, b.id);
}
