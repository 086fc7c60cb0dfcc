import type { Domain, Hashed, Tag, Token } from '@synod/client';
import { table, shownName, shownTag, quoted } from '@synod/lab/internal/text';

/* Results of the token commands, as `--json` prints them (docs/reference/formats.md) and as text. */

/** A token that was written or read. Only a read has `final`. */
export interface TokenAnswer {
  readonly id: string;
  readonly name: string;
  readonly domain: Domain;
  /** null: low = mid. */
  readonly partial: Hashed | null;
  readonly final?: Hashed;
  readonly tag: Tag;
}

/** A token that was created or dropped. */
export interface ChangeAnswer {
  readonly id: string;
  readonly tag: Tag;
}

/** The tokens. `writer` and `replicas` are set if a cluster was asked rather than one server. */
export interface ListAnswer {
  readonly tokens: readonly {
    readonly id: string;
    readonly writer?: string;
    readonly replicas?: readonly string[];
    /** Absent for a token that exists. `unknown`: no majority answered, or the caller may not read it. */
    readonly state?: 'dropped' | 'unknown';
  }[];
}

export function tokenAnswer(token: Omit<Token, 'final'> & Partial<Pick<Token, 'final'>>, tag: Tag): TokenAnswer {
  const { id, name, domain, partial = null, final } = token;
  return { id, name, domain, partial, final, tag };
}

/** `token 101 "abc" [0, 10, 100)  partial x=4 (hash 22…)  final x=15 (hash 90…)  tag 3@127.0.0.20:8000` */
export function renderToken({ id, final, tag, ...content }: TokenAnswer): string[] {
  const parts = [`token ${shownName(id)} ${renderContent(content)}`];
  if (final) parts.push(`final ${renderState(final)}`);
  return [[...parts, shownTag(tag)].join('  ')];
}

/** The part of a token that a replica stores: `"abc" [0, 10, 100)  partial x=4 (hash 22…)` */
export function renderContent({ name, domain, partial }: Pick<TokenAnswer, 'name' | 'domain' | 'partial'>): string {
  const { low, mid, high } = domain;
  return `${quoted(name)} [${low}, ${mid}, ${high})  partial ${partial ? renderState(partial) : 'none'}`;
}

export function renderCreated({ id, tag }: ChangeAnswer): string[] {
  return [`token ${shownName(id)} created  ${shownTag(tag)}`];
}

export function renderDropped({ id, tag }: ChangeAnswer): string[] {
  return [`token ${shownName(id)} dropped  ${shownTag(tag)}`];
}

export function renderList({ tokens }: ListAnswer): string[] {
  if (tokens.length === 0) return ['no tokens'];
  const hasLayout = tokens[0]!.writer !== undefined;
  const hasStates = tokens.some(({ state }) => state !== undefined);
  const header = ['token', ...(hasLayout ? ['writer', 'replicas'] : []), ...(hasStates ? ['state'] : [])];
  const rows = tokens.map(({ id, writer = '', replicas = [], state = '' }) => [
    shownName(id),
    ...(hasLayout ? [writer, replicas.join(' ')] : []),
    ...(hasStates ? [state] : []),
  ]);
  return table(header, rows);
}

function renderState({ x, hash }: Hashed): string {
  return `x=${x} (hash ${hash})`;
}
