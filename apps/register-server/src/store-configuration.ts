import type { StoreConfiguration } from '@synod/server';
import type { RegisterConfig } from '@synod/tokens';

export const format = 'register-1';

/** The store of a node: replica sets are kept with the registers themselves, and compared by the machine. */
export function storeConfiguration({ servers }: RegisterConfig): StoreConfiguration {
  return {
    format,
    configuration: servers.map(({ id }) => id).join('\n'),
    difference: () => undefined,
    whenDamaged:
      'Move the data directory aside and start the node again: it copies its registers from its peers, which must all be running. ' +
      'If one is lost too, use `synod cluster replace`; if a majority is, `synod recover` or `synod restore`.',
  };
}
