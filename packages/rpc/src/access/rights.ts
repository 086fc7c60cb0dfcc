/** What a client may do with an account (`open` to `balance`), a key (`read`, `write`) or a token. */
export type Right = 'open' | 'debit' | 'statement' | 'balance' | 'read' | 'write' | 'readToken' | 'writeToken';

/** The rights of one call's caller. `subject` is an account, a key or a token's id. */
export interface Rights {
  allows(right: Right, subject: string): boolean;
  /** Logs a denial and throws `SynodError` `permission_denied`, unless the caller has the right. */
  demand(right: Right, subject: string): void;
}

const unrestricted: Rights = { allows: () => true, demand: () => {} };
const rightsKey = Symbol('rights');

interface Restricted {
  [rightsKey]?: Rights;
}

/** Called by the host before the service sees the call. */
export function restrict(call: object, rights: Rights): void {
  (call as Restricted)[rightsKey] = rights;
}

/** The rights of the caller of a server call. Admins have all, and so has everybody on a server without roles. */
export function rightsOf(call: object): Rights {
  return (call as Restricted)[rightsKey] ?? unrestricted;
}
