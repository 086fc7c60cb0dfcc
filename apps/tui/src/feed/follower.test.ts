import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import type { SynodClient } from '@synod/client';
import { Follower, type Audience } from './follower.js';

beforeEach(() => void jest.useFakeTimers());
afterEach(() => void jest.useRealTimers());

test('a server that has never answered is starting for ten seconds, and only then silent', () => {
  const client = { describe: () => new Promise(() => {}) } as unknown as SynodClient;
  const reaches: string[] = [];
  const audience = { reached: ({ reach }: Follower) => void reaches.push(reach.reach) } as Audience;
  void new Follower(client, '127.0.0.1:1', 'T1', audience).run();
  jest.advanceTimersByTime(9_999);
  expect(reaches).toEqual([]);
  jest.advanceTimersByTime(1);
  expect(reaches).toEqual(['silent']);
});
