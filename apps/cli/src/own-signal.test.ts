import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { raiseSignal } from './own-signal.js';

let calls: string[];
beforeEach(() => {
  calls = [];
  jest.spyOn(process, 'kill').mockImplementation((_, signal) => {
    calls.push(`kill ${signal}`);
    return true;
  });
  jest.spyOn(process, 'exit').mockImplementation((code) => {
    calls.push(`exit ${code}`);
    return undefined as never;
  });
});
afterEach(() => void jest.restoreAllMocks());

test('on Windows, a signal to this process runs its listeners, and does not end it', () => {
  process.once('SIGHUP', (signal) => calls.push(`heard ${signal}`));
  raiseSignal('SIGHUP', 'win32');
  expect(calls).toEqual(['heard SIGHUP']);
});

test('on Windows, a signal without listeners ends this process with 128 plus its number', () => {
  raiseSignal('SIGHUP', 'win32');
  expect(calls).toEqual(['exit 129']);
});

test('on other platforms, the signal is a real one', () => {
  raiseSignal('SIGHUP', 'linux');
  expect(calls).toEqual(['kill SIGHUP']);
});
