// Uses of the types of 0.9.0. This file is only compiled.
import { openKv, scheduleJob, type FullKv, type JobContext, type JobRun, type Kv } from '@synod/kv';

// Code that accepts a fake takes a `Kv`, and code that needs the added methods takes a `FullKv`.
async function greetingIn(store: Kv): Promise<string | undefined> {
  const entry = await store.get('greeting');
  return entry?.value;
}

function countVisit(store: FullKv): Promise<number> {
  return store.increment('visits', 1);
}

const kv = await openKv({ dataDirectory: 'd' });
export const greeting = await greetingIn(kv);
export const visits = await countVisit(kv);

// A schedule drops the ticks that it has missed, and a status page lists the runs that wait.
function sendReport({ id, signal }: JobContext): string {
  signal.throwIfAborted();
  return id;
}

const reports = scheduleJob(kv, 'reports', '@hourly', sendReport, { timeZone: 'UTC', missed: 'skip' });
const runs: readonly JobRun[] = await reports.runs();
export const waiting = runs.filter(({ state }) => state === 'waiting');
