// Uses of the types of 0.7.0. This file is only compiled.
import { connect, type TransferOutcome } from '@synod/client';
import {
  openKv,
  scheduleJob,
  type CallOptions,
  type Logger,
  type ScheduleOptions,
  type SharedOptions,
} from '@synod/kv';
import { startTestKv } from '@synod/kv/testing';

// A service keeps its settings in constants with the exported types.
const sharing: SharedOptions = { shared: true };
const logger: Logger = console;
const limits: CallOptions = { timeoutMs: 1_000 };
const nightly: ScheduleOptions = { timeZone: 'Europe/Berlin', missed: 'skip', overlap: 'wait' };
const kv = await openKv({ dataDirectory: 'd', logger, ...sharing });
await kv.get('key', limits);
scheduleJob(kv, 'invoices', '0 6 * * *', ({ id }) => id, nightly);

// A test sets the time of its schedules, also in a helper that takes the store.
const store = await startTestKv();
store.setTime('2030-01-01T06:00:00Z');
export const setMidnight = (given: Awaited<ReturnType<typeof startTestKv>>): void => given.setTime(0);

// A store that is plainly not shared has a replica.
const alone = await openKv({ dataDirectory: 'd', shared: undefined });
alone.replica.status();

// A wallet tells missing money from a missing majority, and follows its account.
export const lacksMoney = (outcome: TransferOutcome): boolean => outcome.reasonCode === 'insufficient_funds';
const { ledger } = connect({ servers: ['localhost:7001'] });
await ledger.committedBalance('alice', { requireMajority: true });
for await (const { id } of ledger.statement('alice', { follow: true })) console.log(id);
