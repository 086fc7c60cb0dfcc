import { expect } from '@jest/globals';
import type { Page } from 'playwright-core';
import { writeAddress } from '../src/run/address.js';
import type { Run } from '../src/run/run.js';
import { traceOf } from '../src/run/trace.js';
import { savedTrace } from './browser.js';

/** The address of a run's end. */
export function addressOf({ script, recording, now }: Run): Promise<string> {
  return writeAddress({
    source: { script, fingerprint: recording.fingerprint },
    cursor: now,
    showsHeartbeats: false,
    message: undefined,
  });
}

/** The page must replay a run from Node with the same messages, contents, sentences, answers and disks. */
export async function expectSameTrace(open: (hash: string) => Promise<Page>, run: Run): Promise<void> {
  expect(run.recording.messages.length).toBeGreaterThan(10);
  const page = await open(await addressOf(run));
  expect(await savedTrace(page)).toBe(traceOf(run));
  expect(await page.locator('.notice').count()).toBe(0);
  await page.context().close();
}
