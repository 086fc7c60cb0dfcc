import { expect, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import type { Failpoint } from '@synod/transport/client';
import { FailpointHunt } from './failpoint-hunt.js';
import { ArmedFailpoints } from './armed-failpoints.js';

const servers = ['S1', 'S2', 'S3'];
const never = new AbortController().signal;
/** A test that fails ends all the same, ms. */
const timeoutMs = 30_000;

/** Fake servers that only record the failpoints they receive. */
function setUp({ isUp = () => true, knows = () => true }: { isUp?: () => boolean; knows?: () => boolean } = {}) {
  const sent: string[] = [];
  const arm = async (server: string, { name, action }: Failpoint) => {
    sent.push(`${server} ${name} ${action}`);
    return knows();
  };
  return { sent, failpoints: new ArmedFailpoints({ isUp, arm, relaunched: async () => {} }) };
}

test('a server that dies at its failpoint is counted, and free again', async () => {
  const { sent, failpoints } = setUp();
  const set = failpoints.set('S1', 'write:after-write', timeoutMs, never);
  expect([failpoints.isFree('S1'), failpoints.isFree('S2')]).toEqual([false, true]);
  expect(failpoints.caught('S1')).toBe(true);
  expect(await set).toBe(true);
  expect(sent).toEqual(['S1 write:after-write kill']);
  expect([...failpoints.hits]).toEqual([['write:after-write', 1]]);
  expect(failpoints.isFree('S1')).toBe(true);
});

test('a server that dies without an armed failpoint is not', () => {
  const { failpoints } = setUp();
  expect(failpoints.caught('S1')).toBe(false);
  expect(failpoints.hits.size).toBe(0);
});

test('one that does not reach it in time is disarmed; until it confirms, its death counts', async () => {
  let knows = false;
  const { sent, failpoints } = setUp({ knows: () => knows });
  const set = failpoints.set('S1', 'nack:before-write', 1, never);
  await until(() => sent.includes('S1 nack:before-write off'));
  expect(failpoints.isFree('S1')).toBe(false);
  expect(failpoints.caught('S1')).toBe(true);
  expect(await set).toBe(true);
  knows = true;
  expect(await failpoints.set('S1', 'nack:before-write', 1, never)).toBe(false);
});

test('one that cannot be reached any more is not waited for when the servers end', async () => {
  const { sent, failpoints } = setUp({ knows: () => false });
  const set = failpoints.set('S1', 'nack:before-write', 1, never);
  await until(() => sent.includes('S1 nack:before-write off'));
  failpoints.close();
  expect(await set).toBe(false);
  expect(failpoints.isFree('S1')).toBe(true);
});

test('none is armed after the end, because no server would confirm its disarming', async () => {
  const { sent, failpoints } = setUp();
  failpoints.ofRecovery = { atServer: ['page:a'], atPeers: ['copy:a'] };
  failpoints.close();
  expect(await failpoints.beforeRecovery('S1', ['S2', 'S3'])).toEqual([]);
  expect(await failpoints.set('S2', 'nack:before-write', 1, never)).toBe(false);
  expect(sent).toEqual([]);
});

test('a recovery arms no more failpoints if the end comes while it arms the first', async () => {
  const { sent, failpoints } = setUp();
  failpoints.ofRecovery = { atServer: ['page:a'], atPeers: ['copy:a', 'copy:b'] };
  const flags = failpoints.beforeRecovery('S1', ['S2', 'S3']);
  failpoints.close();
  expect(await flags).toEqual([]);
  expect(sent).toEqual(['S2 copy:a kill']);
});

test('one that is killed otherwise starts without', async () => {
  const { failpoints } = setUp();
  const set = failpoints.set('S1', 'ack:before-write', timeoutMs, never);
  failpoints.gone('S1');
  expect(await set).toBe(false);
  expect(failpoints.caught('S1')).toBe(false);
});

test('before a disk is recovered every peer, and the server, gets a failpoint that has not been tried', async () => {
  const { sent, failpoints } = setUp();
  failpoints.ofRecovery = { atServer: ['page:a', 'page:b'], atPeers: ['copy:a', 'copy:b', 'copy:c'] };
  const before = failpoints.set('S1', 'write:a', timeoutMs, never);
  expect(await failpoints.beforeRecovery('S3', ['S1', 'S2'])).toEqual(['--failpoint', 'page:a']);
  expect(await before).toBe(false);
  expect(sent.slice(1)).toEqual(['S1 write:a off', 'S1 copy:a kill', 'S2 copy:b kill']);
  for (const server of servers) failpoints.caught(server);
  expect(await failpoints.beforeRecovery('S3', ['S1'])).toEqual(['--failpoint', 'page:b']);
  expect(sent.at(-1)).toBe('S1 copy:c kill');
  for (const server of servers) failpoints.gone(server);
});

test('a recovery does not wait for a peer that is paused before its failpoint could be disarmed', async () => {
  const { sent, failpoints } = setUp({ isUp: () => sent.length < 2, knows: () => sent.length < 2 });
  failpoints.ofRecovery = { atServer: [], atPeers: ['copy:a'] };
  const before = failpoints.set('S1', 'write:a', timeoutMs, never);
  await failpoints.beforeRecovery('S3', ['S1']);
  expect(sent).toEqual(['S1 write:a kill', 'S1 write:a off']);
  failpoints.caught('S1');
  expect(await before).toBe(true);
});

test('a hunt goes first to failpoints at which no server has died, and ends with the signal', async () => {
  const stop = new AbortController();
  const names = ['a', 'b', 'c', 'd', 'e'];
  const tried: string[] = [];
  const failpoints: ArmedFailpoints = new ArmedFailpoints({
    isUp: () => true,
    arm: async (server, { name }) => {
      tried.push(name);
      setImmediate(() => failpoints.caught(server));
      if (tried.length === names.length) stop.abort();
      return true;
    },
    relaunched: async () => {},
  });
  await new FailpointHunt({ failpoints, servers, names, seed: 1, signal: stop.signal }).run();
  expect(tried.slice(0, names.length).sort()).toEqual(names);
});

test('a hunt waits for the last open failpoint at a majority of the servers', async () => {
  const stop = new AbortController();
  const waiting = new Set<string>();
  let reached = 0;
  let most = 0;
  const failpoints: ArmedFailpoints = new ArmedFailpoints({
    isUp: () => true,
    arm: async (server, { name, action }) => {
      if (action === 'off') waiting.delete(server);
      else if (name === 'rare') most = Math.max(most, waiting.add(server).size);
      else {
        reached++;
        setImmediate(() => failpoints.caught(server));
      }
      if (most === 2 || reached === 5) stop.abort();
      return true;
    },
    relaunched: async () => {},
  });
  await new FailpointHunt({ failpoints, servers, names: ['often', 'rare'], seed: 1, signal: stop.signal }).run();
  expect(most).toBe(2);
});
