import { SynodError, type ErrorCode } from '@synod/kernel';
import { checkCluster } from './check-cluster.js';
import type { Cluster } from './cluster.js';
import { configError } from './config-error.js';
import { configErrors } from './error-fields.js';

/** One server whose `id` and `address` are given beside the name of its cluster, and not in a list. */
export interface WrittenServer {
  readonly cluster: unknown;
  readonly id: unknown;
  readonly address: unknown;
}

/** Makes a cluster of that server alone. Throws `SynodError` with `code`; `source` begins its message. */
export function checkServer({ cluster, id, address }: WrittenServer, source: string, code: ErrorCode): Cluster {
  try {
    return checkCluster({ cluster, servers: [{ id, address }] }, source);
  } catch (cause) {
    throw new SynodError(code, withoutList(cause as Error, source).message, { cause });
  }
}

/** Names a field as the caller wrote it: `address`, and not `servers[0].address`. */
function withoutList(error: Error, source: string): Error {
  const { path = [], problem } = configErrors.of(error);
  const [list, , ...field] = path;
  if (list !== 'servers' || field.length === 0 || problem === undefined) return error;
  return configError(source, field, problem);
}
