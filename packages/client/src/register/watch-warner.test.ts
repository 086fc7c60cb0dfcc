import { afterEach, expect, jest, test } from '@jest/globals';
import { SynodError } from '@synod/kernel';
import { until } from '@synod/kernel/testing';
import { ClientCore } from '../client-core.js';
import { watchRegister } from './register-watch.js';
import { WatchWarner, type WatchObserver } from './watch-warner.js';
import { WatchWatchdog } from './watch-watchdog.js';
import { testClusters, three } from '../../test/test-cluster.js';

const testCluster = testClusters(afterEach);
afterEach(() => void jest.restoreAllMocks());

const lostRoute = new SynodError('unavailable', 'HTTP status code 404');
const timeout = new SynodError('deadline', 'too late');

function setUp() {
  const warnings: string[] = [];
  jest.spyOn(process, 'emitWarning').mockImplementation((message) => void warnings.push(String(message)));
  let now = 0;
  const failAt = (observer: WatchObserver, seconds: number[], error: SynodError): void => {
    for (const second of seconds) {
      now = second * 1_000;
      observer.failed(error);
    }
  };
  return { warnings, warner: new WatchWarner(() => now), failAt };
}

test('a watch warns after ten seconds, and names the failure before its timeouts', () => {
  const { warnings, warner, failAt } = setUp();
  const watch = warner.observerOf('a');
  failAt(watch, [0, 1], lostRoute);
  failAt(watch, [9], timeout);
  expect(warnings).toEqual([]);
  failAt(watch, [10], timeout);
  expect(warnings).toEqual(['the watch of "a" cannot reach its register, and keeps trying: HTTP status code 404']);
});

test('a watch names the missing majority rather than a dead replica that it tries later', () => {
  const { warnings, warner, failAt } = setUp();
  const watch = warner.observerOf('a');
  const deadPort = new SynodError('unavailable', 'S2 cannot be reached');
  failAt(watch, [0], deadPort);
  failAt(watch, [5], new SynodError('no_quorum', 'no majority answered'));
  failAt(watch, [10], deadPort);
  expect(warnings).toEqual(['the watch of "a" cannot reach its register, and keeps trying: no majority answered']);
});

test('the watches of one client warn once a minute in all', () => {
  const { warnings, warner, failAt } = setUp();
  const watches = [warner.observerOf('a'), warner.observerOf('b')];
  for (const second of [0, 1, 10, 69]) for (const watch of watches) failAt(watch, [second], lostRoute);
  expect(warnings).toHaveLength(1);
  failAt(watches[1]!, [70], lostRoute);
  expect(warnings).toHaveLength(2);
});

test('neither short outages nor a stall of the process give a warning', () => {
  const { warnings, warner, failAt } = setUp();
  const watch = warner.observerOf('a');
  failAt(watch, [0, 1, 9], lostRoute);
  watch.reached();
  failAt(watch, [11, 100], lostRoute);
  expect(warnings).toEqual([]);
});

test('a watch whose replicas are all gone warns', async () => {
  const { warnings } = setUp();
  const { node } = await testCluster();
  const core = new ClientCore({ servers: three.map((id) => node(id).address) });
  let now = 0;
  jest.replaceProperty(core, 'watchWarner', new WatchWarner(() => (now += 10_000)));
  try {
    const values = watchRegister(core, 'one/a', {});
    await values.next();
    values.next().catch(() => {});
    for (const id of three) await node(id).hangUp();
    await until(() => warnings.length > 0, 'the watch has warned');
    expect(warnings[0]).toMatch(/^the watch of "one\/a" cannot reach its register/);
  } finally {
    core.close();
  }
});

test.each([
  ['count as an outage in an idle program', 0.1, true],
  ['do not count as an outage in a busy program', 1, false],
])("the watchdog's unanswered reads %s", async (_, utilization, counts) => {
  const { testCluster: cluster, node } = await testCluster();
  const core = new ClientCore({ servers: cluster.addresses, timeoutMs: 20 });
  const measure = jest.spyOn(performance, 'eventLoopUtilization').mockReturnValue({ idle: 0, active: 0, utilization });
  const observer = { reached() {}, failed: jest.fn() };
  const watchdog = new WatchWatchdog(core, 'one/a', 50, undefined, observer);
  try {
    for (const id of three) node(id).hold();
    watchdog.received({ tag: undefined });
    const endedMeasurements = () => measure.mock.calls.filter(([before]) => before !== undefined);
    await until(() => endedMeasurements().length >= 3, 'three reads have failed');
    expect(observer.failed.mock.calls.length > 0).toBe(counts);
  } finally {
    watchdog.giveUp();
    core.close();
  }
});
