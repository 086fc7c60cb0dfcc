import type { NodeId } from '@synod/kernel';
import { foldName } from '@synod/kernel/text';
import type { AccountId } from '@synod/ledger';

/** The type of an argument: the name of something that exists, or free text. */
export type ArgumentKind =
  | 'account'
  | 'server'
  | 'ledger server'
  | 'register server'
  | 'server or account'
  | 'token'
  | 'text';

/** A system that a command may need. */
export type System = 'ledger' | 'registers';

/** The names that a menu line may use. The ledger and the registers never share a server name. */
export interface KnownNames {
  readonly ledger: { readonly servers: readonly NodeId[]; readonly accounts: readonly AccountId[] } | undefined;
  readonly registers: RegisterNames | undefined;
  readonly hints?: Hints;
}

/** How to start a system that is not running here, if there is a way. */
export type Hints = Readonly<Partial<Record<System, string>>>;

export interface RegisterNames {
  /** A server is also known by its address. */
  readonly nodes: readonly { readonly id: NodeId; readonly address: string }[];
  readonly tokenIds: readonly string[];
  /** @internal Whether `CreateToken` takes the id of a token that is not in the scheme yet. */
  readonly addsTokens?: boolean;
  /** @internal A sentence that says how a token gets into the scheme. */
  howToAdd?(id: string): string;
}

/** Whether the system that a command needs is running here. A command with `undefined` runs with either. */
export function runs(system: System | undefined, names: KnownNames): boolean {
  return system === undefined || names[system] !== undefined;
}

/** The valid values of an argument, in the order in which they are listed. */
export function choicesFor(kind: ArgumentKind, { ledger, registers }: KnownNames): readonly string[] {
  const { servers = [], accounts = [] } = ledger ?? {};
  const nodes = registers?.nodes.map(({ id }) => id) ?? [];
  switch (kind) {
    case 'account':
      return accounts;
    case 'ledger server':
      return servers;
    case 'register server':
      return nodes;
    case 'server':
      return [...servers, ...nodes];
    case 'server or account':
      return [...new Set([...servers, ...accounts])];
    case 'token':
      return registers?.tokenIds ?? [];
    case 'text':
      return [];
  }
}

/**
 * Resolves a word to a name, ignoring case and Unicode form unless there is an exact match. Returns undefined if no
 * name or several match. `clientN` and `serverN` mean SN unless such a name is configured.
 */
export function find(word: string, kind: ArgumentKind, names: KnownNames): string | undefined {
  const choices = choicesFor(kind, names);
  const isNode = kind === 'server' || kind === 'register server';
  const found = among(word, choices) ?? (isNode ? atAddress(word, names.registers) : undefined);
  if (found !== undefined || kind === 'token') return found;
  const number = /^(?:client|server)(\d+)$/i.exec(word)?.[1];
  return number === undefined || isConfigured(word, names) ? undefined : among(`S${number}`, choices);
}

function isConfigured(word: string, names: KnownNames): boolean {
  const configured = [...choicesFor('server', names), ...choicesFor('account', names)];
  return configured.some((name) => name.toLowerCase() === word.toLowerCase());
}

function atAddress(word: string, registers: RegisterNames | undefined): NodeId | undefined {
  return registers?.nodes.find(({ address }) => address.toLowerCase() === word.toLowerCase())?.id;
}

function among(word: string, choices: readonly string[]): string | undefined {
  if (choices.includes(word)) return word;
  const [meant, ...others] = choices.filter((name) => foldName(name) === foldName(word));
  return others.length > 0 ? undefined : meant;
}
