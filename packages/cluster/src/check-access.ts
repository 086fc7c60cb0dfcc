import type { AccessConfig } from './cluster.js';
import { quote, type FieldPath } from './config-error.js';

interface Known {
  readonly servers: readonly { readonly id: string }[];
}

/** Checks what the schema cannot: that each name has one role. A rule may name an account that is opened later. */
export function checkRoles(
  { admins = [], peers = [], clients = {} }: AccessConfig,
  { servers }: Known,
  refuse: (path: FieldPath, what: string) => Error,
): void {
  const roles = new Map([...servers.map(({ id }) => id), ...peers].map((name) => [name, 'a server']));
  const assign = (name: string, role: string, path: FieldPath): void => {
    const other = roles.get(name);
    if (other) throw refuse(['access', ...path], `${quote(name)} is ${other} already: a name has one role`);
    roles.set(name, role);
  };
  for (const [i, name] of admins.entries()) assign(name, 'an admin', ['admins', i]);
  for (const name of Object.keys(clients)) assign(name, 'a client', ['clients', name]);
}
