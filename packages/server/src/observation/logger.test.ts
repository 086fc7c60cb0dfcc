import { readFileSync } from 'node:fs';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { logIn } from '../data-directory.js';
import { Counters } from '../testing/counters.js';
import type { Logger } from './log.js';

let counters: Counters;
beforeEach(async () => void (counters = await Counters.make(1)));
afterEach(() => counters.close());

test('a logger gets the events at or above the level, also those from before the log was open', async () => {
  const method = (level: string) =>
    function (this: { lines: unknown[] }, message: string, fields: object) {
      this.lines.push([level, message, fields]);
    };
  const logger = {
    lines: [],
    debug: method('debug'),
    info: method('info'),
    warn: method('warn'),
    error: method('error'),
  };
  const { counter } = await counters.start('S1', { logger, logLevel: 'warn' }, ({ instruments }) =>
    instruments.events.add('warn', 'early', 'first'),
  );
  counter.instruments.events.add('error', 'late', 'second', { peer: 'S2' });
  expect(logger.lines).toEqual([
    ['warn', 'first', { server: 'S1', kind: 'early' }],
    ['error', 'second', { server: 'S1', kind: 'late', peer: 'S2' }],
  ]);
});

test('a logger that throws or rejects harms neither the server nor its log', async () => {
  const fail = () => {
    throw new Error('broken');
  };
  const reject = (async () => fail()) as () => void;
  const { server, counter } = await counters.start('S1', {
    logger: { debug: fail, info: fail, warn: reject, error: fail },
  });
  counter.instruments.events.add('warn', 'kind', 'message');
  expect(await counter.add(1)).toBe(1);
  await server.stop();
  expect(await server.ended).toBeUndefined();
  expect(readFileSync(logIn(counters.dataOf('S1')), 'utf8')).toContain('server-stopped');
});

test.each([null, 'pino', { info() {}, error() {} }])('the logger %j is ignored with a warning', async (logger) => {
  const emitWarning = jest.spyOn(process, 'emitWarning').mockImplementation(() => {});
  const { counter } = await counters.start('S1', { logger: logger as unknown as Logger });
  expect(await counter.add(1)).toBe(1);
  expect(emitWarning.mock.calls).toEqual([
    [
      expect.stringContaining('logger is ignored: it must have the methods debug, info'),
      { code: 'SYNOD_IGNORED_OPTION' },
    ],
  ]);
  emitWarning.mockRestore();
});
