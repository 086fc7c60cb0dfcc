import { mkdirSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, test } from '@jest/globals';
import { otherOwnerProblem } from '@synod/storage/internal/other-owner';
import { temporaryDirectory } from '../../../kernel/test/temporary-directory.js';
import { notServed } from './not-served.js';
import { unixSockets } from './unix-sockets.js';

let directory: string;
beforeEach(() => {
  directory = temporaryDirectory();
  mkdirSync(join(directory, 'store'));
});

const started = [{ kind: 'server-starting' }, { kind: 'server-started' }];
const sharedBy = (pid: number, host: string) => [...started, { kind: 'store-shared', owner: String(pid), host }];
/** Above the highest process id of Linux and macOS. */
const deadPid = 2 ** 23;

async function reasonAfter(lines: readonly object[]): Promise<string> {
  writeFileSync(join(directory, 'server.log'), lines.map((line) => `${JSON.stringify(line)}\n`).join(''));
  return (await notServed(directory, 'shared')).message;
}

test.each([
  ['an owner on another host', sharedBy(deadPid, 'elsewhere')],
  ['a living owner that no lock shows', sharedBy(process.pid, hostname())],
  ['a later owner that is not shared', [...sharedBy(deadPid, hostname()), ...started]],
  ['an owner that another host has stopped', [...started, { kind: 'fatal', msg: otherOwnerProblem }]],
])('a command does not advise starting a program if the log shows %s', async (_, lines) => {
  const reason = await reasonAfter(lines);
  expect(reason).toContain('Run this command on the host that uses the store');
  expect(reason).not.toContain('start a program');
});

test.each([
  ['nothing', []],
  ['an orderly stop on another host', [...sharedBy(1, 'elsewhere'), { kind: 'server-stopped' }]],
  ['an owner that was killed on this host', sharedBy(deadPid, hostname())],
])('a command advises starting a program if the log shows %s', async (_, lines) => {
  expect(await reasonAfter(lines)).toContain('start a program that opens it with `shared: true`');
});

test('a command also names `shared: true` if the log does not say whose run is unfinished', async () => {
  expect(await reasonAfter(started)).toContain('If its owner has ended, open it with `shared: true`');
});

test.each(['ENOTSUP', 'EPERM'])('where a socket cannot be created (%s), the error says what to do', async (code) => {
  const sockets = await unixSockets.socketsIn(directory);
  const start = () => Promise.reject(new Error('cannot be bound', { cause: { code } }));
  const message = expect.stringMatching(/a Unix socket cannot be created in .*Use another data directory/);
  await expect(sockets.frames.listen(start, () => {})).rejects.toMatchObject({ code: 'config', message });
  await sockets.close();
});
