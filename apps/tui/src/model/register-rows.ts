import { compareNatural, type NodeId } from '@synod/kernel';
import { tokenIn, type RegisterLayout, type Tag } from '@synod/client';
import type { NodeCell } from './node-cell.js';
import { silencesOf, stateOf, type ServerModel, type ServerState } from './server-model.js';

/** One register or token, as all nodes hold it. */
export interface RegisterRow extends RegisterName {
  /** The one node that writes it, or `any` of them; undefined: not known. */
  readonly writer: string | undefined;
  /** In natural order. */
  readonly replicas: readonly ReplicaCell[];
  /** The cell with the highest tag; undefined if the register was never written. */
  readonly newest: NodeCell | undefined;
  /** How many replicas hold it. */
  readonly agreeing: number;
}

export interface ReplicaCell {
  readonly server: NodeId;
  readonly state: ServerState;
  /** Undefined if it holds none, or its cells are unknown. */
  readonly cell: NodeCell | undefined;
  readonly standing: 'newest' | 'behind' | 'empty' | 'unknown';
  /** The phases in which it is silent about this register. */
  readonly silent: 'read' | 'write' | 'both' | undefined;
}

/** Which register, or which token. */
export interface RegisterName {
  readonly key: string;
  readonly token: string | undefined;
}

/** Every register and token that is configured by name or held by somebody, tokens first, in natural order. */
export function registerNames(
  layout: RegisterLayout | undefined,
  ...held: readonly ReadonlyMap<string, NodeCell>[]
): readonly RegisterName[] {
  const names = new Map<string, RegisterName>();
  for (const cells of held) {
    for (const { key, token } of cells.values())
      names.set(token === undefined ? `r${key}` : `t${token}`, { key, token });
  }
  for (const { id } of layout?.tokens ?? []) {
    if (!names.has(`t${id}`)) names.set(`t${id}`, { key: registerKeyOf(id), token: id });
  }
  for (const { key } of layout?.registers ?? []) {
    if (!key.endsWith('*') && !names.has(`r${key}`)) names.set(`r${key}`, { key, token: undefined });
  }
  return [...names.values()].sort(compareNames);
}

/** Compares the cells of a register's replicas. */
export function registerRow(
  { key, token }: RegisterName,
  servers: readonly ServerModel[],
  layout: RegisterLayout | undefined,
): RegisterRow {
  const place = placeOf(key, layout);
  const holders = servers.filter(({ id, cells }) => place?.replicas.includes(id) ?? cells?.has(key) ?? false);
  // A server that is down may hold a failed write, which no read finds. Its copy counts only if all are down.
  const running = holders.filter((server) => stateOf(server) !== 'down');
  let newest: NodeCell | undefined;
  for (const { cells } of running.length > 0 ? running : holders) {
    const cell = cells?.get(key);
    if (cell && (!newest || compareTags(cell.tag, newest.tag) > 0)) newest = cell;
  }
  const replicas = holders.map((server) => toReplica(server, key, newest));
  return {
    key,
    token,
    writer: place?.writer,
    replicas,
    newest,
    agreeing: replicas.filter(({ standing }) => standing === 'newest').length,
  };
}

/** Whether a replica can take part in a read or a write. */
export function isAvailable({ state, silent }: ReplicaCell): boolean {
  return state === 'up' && silent === undefined;
}

function toReplica(server: ServerModel, key: string, newest: NodeCell | undefined): ReplicaCell {
  const cell = server.cells?.get(key);
  return {
    server: server.id,
    state: stateOf(server),
    cell,
    standing: standingOf(server, key, newest),
    silent: silentAbout(server, key),
  };
}

function standingOf(
  { cells, inspected }: ServerModel,
  key: string,
  newest: NodeCell | undefined,
): ReplicaCell['standing'] {
  if (!cells || inspected?.has(key) === false) return 'unknown';
  const cell = cells.get(key);
  if (!cell) return newest ? 'behind' : 'empty';
  // Only a server that is down can be ahead of the newest copy.
  if (!newest || compareTags(cell.tag, newest.tag) > 0) return 'unknown';
  return compareTags(cell.tag, newest.tag) === 0 ? 'newest' : 'behind';
}

/** The phases in which a server sends nothing about a key. Without a key, only a silence about all keys counts. */
export function silentAbout(server: ServerModel, key?: string): ReplicaCell['silent'] {
  const found = silencesOf(server).filter((one) => one.active && (one.key ?? key) === key);
  if (found.length === 0) return undefined;
  const phases = new Set(found.map(({ phase }) => phase ?? 'both'));
  return phases.size > 1 ? 'both' : [...phases][0];
}

/** The key of the register that holds a token; the inverse of `tokenIn`. */
export function registerKeyOf(token: string): string {
  return `token/${token}`;
}

/** The writer and the replicas of a key. An exact key takes precedence over patterns, and a longer pattern over a shorter one. */
export function placeOf(
  key: string,
  layout: RegisterLayout | undefined,
): { readonly writer: string; readonly replicas: readonly NodeId[] } | undefined {
  const token = tokenIn(key);
  const configured = layout?.tokens.find(({ id }) => id === token);
  if (configured) return configured;
  const matching = (layout?.registers ?? []).filter((pattern) =>
    pattern.key.endsWith('*') ? key.startsWith(pattern.key.slice(0, -1)) : pattern.key === key,
  );
  return matching.sort((a, b) => rank(b.key) - rank(a.key))[0];
}

function rank(pattern: string): number {
  return pattern.endsWith('*') ? pattern.length : Number.MAX_SAFE_INTEGER;
}

export function compareTags([a, writerA]: Tag, [b, writerB]: Tag): number {
  return a - b || compareNatural(writerA, writerB);
}

function compareNames(a: RegisterName, b: RegisterName): number {
  if ((a.token === undefined) !== (b.token === undefined)) return a.token === undefined ? 1 : -1;
  return compareNatural(a.token ?? a.key, b.token ?? b.key);
}
