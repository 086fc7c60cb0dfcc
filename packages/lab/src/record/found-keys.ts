import { randomBytes } from 'node:crypto';
import { SynodError } from '@synod/kernel';
import { ServerConnection, type RegisterLayout } from '@synod/transport/client';
import type { KeyKind } from './client-subject.js';

/** The keys to use on a running cluster. */
export interface FoundKeys {
  readonly kind: KeyKind;
  readonly keys: readonly string[];
  /** The keys that may have a value already. */
  readonly used: readonly string[];
}

/** How long a server may take to return its layout. */
const waitLimitMs = 3000;

/**
 * Chooses up to `count` keys from the layout of the first server that responds. Patterns yield new keys, and tokens are
 * used only if there are no registers. Rejects with `SynodError`.
 */
export async function findKeys(addresses: readonly string[], count: number): Promise<FoundKeys> {
  return keysIn(await firstLayout(addresses), count, randomBytes(4).toString('hex'));
}

/** `run` makes the new keys unique to this recording. */
export function keysIn({ registers, tokens }: RegisterLayout, count: number, run: string): FoundKeys {
  if (registers.length === 0) {
    const ids = tokens.slice(0, count).map(({ id }) => id);
    return { kind: 'token', keys: ids, used: ids };
  }
  const patterns = registers.filter(({ key }) => key.endsWith('*'));
  const single = registers.map(({ key }) => key).filter((key) => !key.endsWith('*'));
  const used = single.slice(0, patterns.length === 0 ? count : Math.floor(count / 2));
  const fresh = Array.from({ length: patterns.length === 0 ? 0 : count - used.length }, (_, i) => {
    return `${patterns[i % patterns.length]!.key.slice(0, -1)}record-${run}-${i + 1}`;
  });
  return { kind: 'register', keys: [...used, ...fresh], used };
}

async function firstLayout(addresses: readonly string[]): Promise<RegisterLayout> {
  let problem: SynodError | undefined;
  for (const address of addresses) {
    const server = new ServerConnection(address);
    try {
      return await server.registers.layout({ timeoutMs: waitLimitMs });
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      problem ??= error.code === 'refused' ? new SynodError('config', `${address} serves no registers`) : error;
    } finally {
      server.close();
    }
  }
  throw problem ?? new SynodError('invalid_argument', 'no server to connect to');
}
