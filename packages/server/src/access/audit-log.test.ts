import { afterEach, expect, jest, test } from '@jest/globals';
import { EventLog } from '../observation/event-log.js';
import { AuditLog } from './audit-log.js';

afterEach(() => void jest.useRealTimers());

test("a flood of denials is counted, and hides neither another caller's denial nor later ones", () => {
  jest.useFakeTimers();
  const events = new EventLog('S1');
  const audit = new AuditLog(events);
  const deny = (name: string) => audit.denied({ name, address: '127.0.0.1:9' }, `${name} may not`);
  for (let i = 0; i < 1_000; i++) deny('alice');
  deny('bob');
  jest.advanceTimersByTime(10_000);
  deny('alice');
  expect(events.last(100).map(({ fields }) => `${fields['caller']} ${fields['count']}`)).toEqual([
    ...Array<string>(10).fill('alice 1'),
    'bob 1',
    'alice 990',
    'alice 1',
  ]);
});
