import { patternsIn, type Layout, type Placement } from '@synod/register/internal/layouts';
import type { RegisterConfig } from './register-config.js';
import type { TokenConfig } from './scheme.js';
import { tokenIn, tokenKey } from './token-key.js';

/** The nodes and keys of a configuration, as a layout holds them. */
export function placementOf({ servers, registers, tokens }: RegisterConfig): Placement {
  return {
    nodes: servers.map(({ id, address }) => ({ id, address })),
    registers: registers.map(({ key, writer, replicas }) => ({ key, writer, replicas })),
    tokens: tokens.map(({ id, writer, replicas, initial }) => {
      const { low, mid, high } = initial?.domain ?? {};
      const text = initial && JSON.stringify([initial.name, ...[low, mid, high].map(String)]);
      return { key: tokenKey(id), writer, replicas, initial: text };
    }),
  };
}

/** The registers and tokens of a layout. A token's initial value comes from the node's own file if that has one. */
export function keysIn(layout: Layout, file: RegisterConfig): Pick<RegisterConfig, 'registers' | 'tokens'> {
  const inFile = patternsIn(placementOf(file));
  const tokens = layout.tokens.map(({ key, writer, replicas, initial }): TokenConfig => {
    return { id: tokenIn(key)!, writer, replicas, initial: initialIn(inFile(key)?.initial ?? initial) };
  });
  return { registers: layout.registers.map(({ key, writer, replicas }) => ({ key, writer, replicas })), tokens };
}

function initialIn(text: string | undefined): TokenConfig['initial'] {
  if (text === undefined) return undefined;
  const [name, low, mid, high] = JSON.parse(text) as [string, string, string, string];
  return { name, domain: { low: BigInt(low), mid: BigInt(mid), high: BigInt(high) } };
}
