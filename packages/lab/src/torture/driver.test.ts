import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import type { FaultClass } from '../nemesis/fault.js';
import type { FaultyServers } from '../nemesis/faulty-servers.js';
import { torture, type TortureSystem } from './driver.js';

const never = new Promise<never>(() => {});

/** A system in which nothing goes wrong, and whose only fault is one pause. */
function pausedOnce(missing: string[]): TortureSystem {
  return {
    name: 'ledger',
    output: 'dump',
    failpoints: [],
    async start() {
      const directory = await mkdtemp(join(tmpdir(), 'synod-driver-'));
      return { directory, stop: async () => {}, close: () => rm(directory, { recursive: true }) };
    },
    prepare: async (_servers, run) => ({
      faulty: { failed: never, failpoints: { close() {} } } as unknown as FaultyServers,
      work: async () => run.onFault({ step: 'made', fault: { kind: 'pause', node: 'S1' }, began: 0n, ended: 1n }),
      judge: async () => ({ operations: {}, milliseconds: 1, longestGapMs: 0, perSecond: 1, problems: [], missing }),
    }),
  };
}

function reportOn(system: TortureSystem, classes: FaultClass[]) {
  const settings = { servers: 3, seconds: 1, perSecond: 1, output: undefined };
  return torture(system, { ...settings, classes, replicaClasses: [], seed: 1, interrupted: never, log() {} });
}

test('a run that had every requested class of faults is good', async () => {
  expect(await reportOn(pausedOnce([]), ['pause'])).toMatchObject({ verdict: 'good', missing: [] });
});

test('a run that lacks a requested class of faults is incomplete, and names it', async () => {
  const report = await reportOn(pausedOnce([]), ['pause', 'silence', 'partition']);
  expect(report).toMatchObject({ verdict: 'incomplete', missing: ['silence', 'partition'] });
});

test('what the system lacks is named beside the missing faults', async () => {
  const report = await reportOn(pausedOnce(['a change of layout']), ['silence']);
  expect(report.missing).toEqual(['silence', 'a change of layout']);
});
