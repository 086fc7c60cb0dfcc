import { openKv } from '@synod/kv';
import { remoteTls, tlsOptionsOf } from '@synod/transport/internal/client-tls';
import type { Subject } from '../subject.js';
import { filled, RegisterSubject, type RegisterAccess, type RegisterTask } from './register-subject.js';

export interface KvTask extends Omit<RegisterTask, 'kind' | 'servers' | 'readFrom' | 'unary' | 'writer'> {
  readonly kind: 'kv';
  readonly endpoints: readonly string[];
}

/** Each key is checked as a register whose tag is the revision that wrote it. */
export async function openKvSubject(task: KvTask): Promise<Subject> {
  const { endpoints, keys } = task;
  const kv = await openKv({ endpoints, tls: tlsOptionsOf(remoteTls()) });
  const access: RegisterAccess = {
    read: async (place) => {
      const entry = await kv.get(keys[place]!);
      return { value: entry?.bytes, tag: entry && [entry.modRevision, 'kv'] };
    },
    write: async (place, value) => ({ tag: [await kv.put(keys[place]!, value), 'kv'] }),
    close: () => kv.close(),
  };
  return filled(new RegisterSubject(access, task), task);
}
