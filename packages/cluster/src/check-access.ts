import type { AccessConfig } from './cluster.js';
import { quote, type FieldPath } from './config-error.js';

interface Known {
  readonly servers: readonly { readonly id: string }[];
  /** Undefined if the accounts are not known. */
  readonly accounts?: readonly { readonly id: string }[] | undefined;
}

/** Checks what the schema cannot: that each name has one role, and that each rule can match something. */
export function checkRoles(
  { admins = [], peers = [], clients = {} }: AccessConfig,
  { servers, accounts }: Known,
  refuse: (path: FieldPath, what: string) => Error,
): void {
  const roles = new Map([...servers.map(({ id }) => id), ...peers].map((name) => [name, 'a server']));
  const assign = (name: string, role: string, path: FieldPath): void => {
    const other = roles.get(name);
    if (other) throw refuse(['access', ...path], `${quote(name)} is ${other} already: a name has one role`);
    roles.set(name, role);
  };
  for (const [i, name] of admins.entries()) assign(name, 'an admin', ['admins', i]);
  const accountIds = accounts && new Set(accounts.map(({ id }) => id));
  for (const [name, client] of Object.entries(clients)) {
    assign(name, 'a client', ['clients', name]);
    for (const right of ['debit', 'balance'] as const) {
      const rules = client[right] ?? [];
      const i = rules.findIndex((rule) => !rule.endsWith('*') && accountIds?.has(rule) === false);
      if (i >= 0) throw refuse(['access', 'clients', name, right, i], `${quote(rules[i])} is not an account`);
    }
  }
}
