import type { StoreConfiguration } from '@synod/server';
import type { RegisterConfig } from '@synod/tokens';

export const format = 'register-1';

/** Reports no differences, because the machine stores and compares the replica sets itself. */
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
