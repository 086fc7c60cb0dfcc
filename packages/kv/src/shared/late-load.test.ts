import { expect, jest, test } from '@jest/globals';
import { realClock } from '../common/clock.js';
import { LateLoad } from './late-load.js';

test("in Jest's sandbox no timer loads anything, because it could fire after the test has ended", async () => {
  const timers = jest.spyOn(realClock, 'atInBackground');
  const lateLoad = new LateLoad(async () => 'module');
  expect(timers).not.toHaveBeenCalled();
  expect(await lateLoad.get()).toBe('module');
});
