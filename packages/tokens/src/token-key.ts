/** Tokens have a part of the keys to themselves, whatever their ids look like. */
const prefix = 'token/';

/** The register of a token. */
export function tokenKey(id: string): string {
  return `${prefix}${id}`;
}

/** Returns the id of the token that is stored under a register key, or undefined if the key belongs to no token. */
export function tokenIn(key: string): string | undefined {
  return key.startsWith(prefix) ? key.slice(prefix.length) : undefined;
}
