import type { NodeId } from '@synod/kernel';
import { replicationIn } from '@synod/tokens';
import type { LocalRegisters } from '../local/local-registers.js';
import type { Subject } from './workload.js';

/** The timeout of each request. */
const timeoutMs = 3000;

/**
 * A subject that uses one server directly, without retries. Writes to a key with a single writer go to that writer.
 * Other keys get concurrent writers this way, which the client library avoids.
 */
export function serverSubject(local: LocalRegisters, server: NodeId): Subject {
  const replicationOf = replicationIn(local.config);
  const registersOf = (node: NodeId) => local.connection(node).registers;
  return {
    async read(key) {
      const { value, tag } = await registersOf(server).read(key, { timeoutMs });
      return { value: value ? Buffer.from(value).toString() : null, tag };
    },
    async write(key, value) {
      const { writer } = replicationOf(key)!;
      const tag = await registersOf(writer === 'any' ? server : writer).write(key, Buffer.from(value), { timeoutMs });
      return { tag };
    },
  };
}
