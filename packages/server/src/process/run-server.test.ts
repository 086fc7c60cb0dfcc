import { afterEach, expect, jest, test } from '@jest/globals';
import { SynodError } from '@synod/kernel';
import { until } from '@synod/kernel/testing';
import { runServer } from './run-server.js';

afterEach(() => {
  jest.restoreAllMocks();
  process.removeAllListeners('SIGHUP');
});

/** Runs without the handlers of the process, which real processes of the servers test; returns what was printed on stderr. */
async function run(start: Parameters<typeof runServer>[1]): Promise<{ code: number; said: string }> {
  let said = '';
  jest.spyOn(process, 'on').mockReturnValue(process);
  jest.spyOn(process.stderr, 'write').mockImplementation((text) => {
    said += String(text);
    return true;
  });
  return { code: await runServer('synod-counter', start), said };
}

test('a start that is refused is reported in one line, after the name of the program', async () => {
  const refuse = () => Promise.reject(new SynodError('config', 'a file:\n  is wrong'));
  expect(await run(refuse)).toEqual({ code: 2, said: 'synod-counter: a file: is wrong\n' });
});

test('where nothing is to be run nothing is said', async () => {
  expect(await run(() => Promise.resolve(undefined))).toEqual({ code: 0, said: '' });
});

test.each([
  ['no handler', 1],
  ['an earlier handler', 0],
  ['a later handler', 0],
])('in a program with %s, SIGHUP stops the server %i times', async (handler, stops) => {
  const stop = jest.fn(async () => {});
  if (handler === 'an earlier handler') process.once('SIGHUP', () => {});
  await run(async () => ({ ended: Promise.resolve(undefined), stop, fail() {} }));
  if (handler === 'a later handler') process.addListener('SIGHUP', () => {});
  process.emit('SIGHUP');
  await new Promise(setImmediate);
  expect(stop).toHaveBeenCalledTimes(stops);
});

test('a server whose disk hangs says why it does not stop, and says it again before a second signal exits', async () => {
  const handlers = new Map<unknown, () => void>();
  jest.spyOn(process, 'on').mockImplementation((event: unknown, handler: () => void) => {
    handlers.set(event, handler);
    return process;
  });
  const seen: string[] = [];
  jest.spyOn(process.stderr, 'write').mockImplementation((text) => seen.push(String(text)) > 0);
  jest.spyOn(process, 'exit').mockImplementation(() => seen.push('exit') as never);
  let end!: (failure: undefined) => void;
  const ended = new Promise<undefined>((resolve) => (end = resolve));
  const server = {
    ended,
    diskProblem: undefined as string | undefined,
    fail() {},
    stop() {
      server.diskProblem = 'S1 is stalled';
      return ended;
    },
  };
  const running = runServer('synod-counter', async () => server);
  handlers.get('SIGTERM')!();
  await until(() => seen.length > 0);
  handlers.get('SIGTERM')!();
  const why = expect.stringContaining('synod-counter: cannot stop until its disk responds: S1 is stalled');
  expect(seen).toEqual([why, why, 'exit']);
  end(undefined);
  await running;
});
