import { tokenKey, unknownToken } from '@synod/tokens/internal/vocabulary';
import { checkId } from '@synod/tokens/vocabulary';
import type { KeyOperation, OperationOutcome, TokenOperation, TokenOutcome } from '@synod/transport/client';
import { validationError } from '../calls/validation-error.js';
import type { CommandRouting } from '../calls/traffic.js';
import { registerTraffic } from '../register/register-traffic.js';
import { SearchWatch } from './search-watch.js';

/** How the operations of tokens are routed. */
export const tokenTraffic: CommandRouting<TokenOperation, TokenOutcome> = {
  session: (link) => link.tokens,
  isRead: ({ type }) => type === 'read',
  asRead: ({ id }) => ({ type: 'read', id }),
  keyOf: ({ id }) => tokenKey(id),
  access: (routes, { id }) => routes.ofToken(id),
  rejection: ({ id }) => validationError(() => checkId(id)),
  unknown: ({ id }) => unknownToken(id),
  describe: ({ type, id }) => `the ${type} of token ${JSON.stringify(id)}`,
  // A token's read may need a long search at a server, which would start over if the read were sent again.
  readByQuorum: undefined,
  isBrief: false,
  watchSearch: (link, { id }, onSearching) => new SearchWatch(link, id, onSearching),
};

/**
 * Routes a read of a token's register to the servers that would get a token operation of this type. Its errors name
 * that operation and the token, not the register.
 */
export function storedTokenTraffic(id: string, type: 'read' | 'write'): CommandRouting<KeyOperation, OperationOutcome> {
  return {
    ...registerTraffic,
    access(routes) {
      const access = routes.ofToken(id);
      return access && type === 'write' ? { ...access, readers: access.writers } : access;
    },
    unknown: () => unknownToken(id),
    describe: () => `the ${type} of token ${JSON.stringify(id)}`,
    readByQuorum: undefined,
  };
}
