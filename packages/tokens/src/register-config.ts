import { hash } from 'node:crypto';
import { dirname, resolve } from 'node:path';
import {
  checkCluster,
  configError,
  loadText,
  quote,
  readYaml,
  type AccessConfig,
  type Cluster,
  type ClusterServer,
} from '@synod/cluster';
import { ByteWriter, compareNatural, type NodeId } from '@synod/kernel';
import { replicationByPattern, type KeyPattern, type Replication } from '@synod/register';
import { checkScheme, loadScheme, maxDocuments } from './read-scheme.js';
import type { TokenConfig, TokenScheme } from './scheme.js';
import { tokenIn, tokenKey } from './token-key.js';

/** Which nodes hold which registers and tokens. */
export interface RegisterConfig {
  /** The cluster's id. */
  readonly id: string;
  /** In natural order of their ids. */
  readonly servers: readonly ClusterServer[];
  readonly registers: readonly KeyPattern[];
  /** Its nodes are ids of servers. */
  readonly tokens: readonly TokenConfig[];
  /** The access rules; absent if every caller may do everything. */
  readonly access?: AccessConfig | undefined;
  /** What the file holds that was ignored, one line each; absent if nothing was. */
  readonly notes?: readonly string[];
  /** Absent: connections are in plain text. */
  readonly tls?: Cluster['tls'];
}

/** The cluster id of a replication scheme that is used without a `cluster.yaml`. */
const schemeCluster = 'tokens';

/**
 * Reads the configuration of nodes that hold registers: a `cluster.yaml` with `registers`, `tokens` or both, or a token
 * replication scheme by itself, whose nodes are its access points. Rejects with `SynodError` `config`.
 */
export async function loadRegisterConfig(path: string): Promise<RegisterConfig> {
  const documents = readYaml(await loadText(path), path, { most: maxDocuments });
  if (!isCluster(documents)) return ofScheme(checkScheme(documents, path));
  if (documents.length > 1) throw configError(path, [], 'found a second YAML document: only one is allowed');
  const cluster = checkCluster(documents[0], path);
  checkKeyRules(cluster.access, path);
  if (cluster.registers.length === 0 && cluster.tokens === undefined) {
    throw configError(path, [], 'names neither registers nor tokens, for example tokens: tokens.yaml');
  }
  if (cluster.tokens === undefined) return ofCluster(cluster, []);
  const file = resolve(dirname(path), cluster.tokens);
  const scheme = await loadScheme(file);
  const { notes } = scheme;
  return { ...ofCluster(cluster, withServerIds(scheme, cluster.servers, file)), ...(notes && { notes }) };
}

/**
 * Refuses a key rule below `token/`. It would match nothing on a register server, where the token rules govern those
 * keys. Throws `SynodError` `config`; `file` begins its message.
 */
export function checkKeyRules(access: AccessConfig | undefined, file: string): void {
  for (const [name, client] of Object.entries(access?.clients ?? {})) {
    for (const right of ['read', 'write'] as const) {
      const rules = client[right] ?? [];
      const i = rules.findIndex((rule) => tokenIn(rule) !== undefined);
      if (i < 0) continue;
      const problem = `${quote(rules[i])} is a key of tokens: list their ids in tokens.${right}`;
      throw configError(file, ['access', 'clients', name, right, i], problem);
    }
  }
}

/** Returns a lookup from a key to its replicas and writer, or to undefined if the key is not configured. */
export function replicationIn({ registers, tokens }: RegisterConfig): (key: string) => Replication | undefined {
  const byPattern = replicationByPattern(registers);
  const byToken = new Map(tokens.map((token) => [tokenKey(token.id), token]));
  return (key) => byToken.get(key) ?? (tokenIn(key) === undefined ? byPattern(key) : undefined);
}

/**
 * What all nodes must agree on before they talk: hexadecimal SHA-256 of everything but addresses, and of the longest
 * range that is searched. Nodes that differ in a replica set could take disjoint majorities for quorums.
 */
export function registerFingerprint({ id, servers, registers, tokens }: RegisterConfig, maxRange: bigint): string {
  const writer = new ByteWriter().text('synod registers 1').text(id).text(String(maxRange));
  const list = (names: readonly string[]): void => {
    writer.number(names.length);
    for (const name of names) writer.text(name);
  };
  list(servers.map((server) => server.id));
  const all = [...registers.map((pattern) => ['key', ...contentOf(pattern.key, pattern)])];
  for (const token of tokens) all.push(['token', ...contentOf(token.id, token)]);
  writer.number(all.length);
  for (const one of all.sort((a, b) => compareNatural(a.join('\n'), b.join('\n')))) list(one);
  return hash('sha256', writer.finish(), 'hex');
}

function contentOf(name: string, { writer, replicas }: Replication): string[] {
  return [name, writer, ...replicas];
}

/** A mapping with the keys of a cluster: a scheme of one token is a mapping too. */
function isCluster([document]: readonly unknown[]): boolean {
  return typeof document === 'object' && document !== null && ('cluster' in document || 'servers' in document);
}

function ofScheme({ tokens, nodes, notes }: TokenScheme): RegisterConfig {
  const servers = nodes.map((address) => ({ id: address, address, admin: undefined }));
  return { id: schemeCluster, servers, registers: [], tokens, ...(notes && { notes }) };
}

function ofCluster({ id, servers, registers, tls, access }: Cluster, tokens: readonly TokenConfig[]): RegisterConfig {
  const patterns = registers.map(({ key, writer, readers }) => {
    const replicas = [...new Set(writer === 'any' ? readers : [writer, ...readers])].sort(compareNatural);
    return { key, writer, replicas };
  });
  return { id, servers, registers: patterns, tokens, ...(tls && { tls }), ...(access && { access }) };
}

/** Schemes name access points, clusters give them ids. */
function withServerIds({ tokens }: TokenScheme, servers: readonly ClusterServer[], file: string): TokenConfig[] {
  const ids = new Map(servers.flatMap(({ id, address }) => [[address, id] as const]));
  const idOf = (accessPoint: NodeId, token: string): NodeId => {
    const id = ids.get(accessPoint);
    if (id !== undefined) return id;
    const what = `${accessPoint} is not the address of any server: ${[...ids.keys()].join(', ')}`;
    throw configError(file, [`token ${JSON.stringify(token)}`], what);
  };
  return tokens.map((token) => ({
    ...token,
    writer: idOf(token.writer, token.id),
    replicas: token.replicas.map((replica) => idOf(replica, token.id)).sort(compareNatural),
  }));
}
