import type { Rights } from '@synod/rpc/internal/access/rights';
import { tokenIn } from '@synod/tokens/vocabulary';

/** Demands the right to a key. The register of a token follows the token's rules, whichever key rules match it. */
export function demandKey(rights: Rights, right: 'read' | 'write', key: string): void {
  const token = tokenIn(key);
  if (token === undefined) rights.demand(right, key);
  else rights.demand(right === 'read' ? 'readToken' : 'writeToken', token);
}
