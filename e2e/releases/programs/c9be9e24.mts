// Uses of the types of 0.8.0. This file is only compiled.
import { defineJob, openKv, scheduleJob, type UpdateOptions } from '@synod/kv';
import type { SynodError } from '@synod/replica';

// A service counts requests, and changes a value that others change too.
const kv = await openKv({ dataDirectory: 'd' });
const forOneMinute: UpdateOptions = { ttl: 60, timeoutMs: 1_000 };
export const hits: number = await kv.increment('hits', 1, forOneMinute);
await kv.update('cart', (entry) => [...(entry?.json<string[]>() ?? []), 'book']);
await kv.update('cart', () => undefined);

// A request claims its idempotency key for a minute.
await kv.transaction({
  if: [{ key: 'requests/1', version: 0 }],
  then: [{ put: 'requests/1', value: { state: 'running' }, ttl: 60 }],
});

// A signal makes one process stop working for its jobs. The schedule spells its zone as node-cron does.
const { signal } = new AbortController();
defineJob(kv, 'mail', ({ id }) => id, { signal });
scheduleJob(kv, 'invoices', '@daily', ({ id }) => id, { signal, timezone: 'Europe/Berlin' });

// A caller learns that its command has run, although the result is gone.
export const hasRun = (error: SynodError): boolean => error.wasApplied === true;
