// Abstract sockets of Linux stand in for named pipes here: anyone can take a free name of either. The suite `wine` runs
// the real ones.
import { once } from 'node:events';
import { closeSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { realTime } from '@synod/kernel/internal/real-time';
import { until } from '@synod/kernel/testing';
import { connectTo } from '@synod/rpc/internal/connection/local-socket';
import { lockDirectory } from '@synod/storage/internal/lock';
import { temporaryDirectory } from '../../../kernel/test/temporary-directory.js';
import { loadFileLocks } from '../../../storage/src/addons.js';
import { namedPipes } from './named-pipes.js';
import type { SharedSocket, StartServer } from './sockets.js';

const describeOnLinux = process.platform === 'linux' ? describe : describe.skip; // only Linux has abstract sockets

let folder: string;
let pipe: SharedSocket;
const cleanUps: (() => unknown)[] = [];
beforeEach(async () => {
  folder = temporaryDirectory();
  pipe = (await namedPipes('\0').socketsIn(folder)).frames;
});
afterEach(async () => {
  jest.restoreAllMocks();
  for (const cleanUp of cleanUps.splice(0)) await cleanUp();
});

/** The server's end of each connection, whether or not it has been passed on. */
let arrived: Socket[];
const start: StartServer = async (path, accept) => {
  arrived = [];
  const server = createServer(accept).listen(path);
  server.on('connection', (connection) => arrived.push(connection));
  await once(server, 'listening');
  return { close: async () => void server.close() };
};

async function ownerThatSaysHello(): Promise<void> {
  const owner = await pipe.listen(start, (connection) => connection.end('hello'));
  cleanUps.push(() => owner.close());
}

/** Resolves to all that a connection has received when it closes. */
async function textOf(connection: Socket): Promise<string> {
  let text = '';
  connection.on('data', (chunk) => (text += String(chunk)));
  await once(connection, 'close');
  return text;
}

describeOnLinux('a named pipe', () => {
  test('has a new name with each owner, and none between owners', async () => {
    const first = await pipe.listen(start, () => {});
    const firstPath = pipe.locate();
    await first.close();
    expect(await pipe.isServed()).toBe(false);
    await ownerThatSaysHello();
    expect(pipe.locate()).not.toBe(firstPath);
    expect(await textOf(connectTo(pipe))).toBe('hello');
  });

  test('whose name a power cut has left does not count, while others probe it or the next owner starts', async () => {
    const file = join(folder, 'frames');
    writeFileSync(file, `synod-${'0'.repeat(32)}`);
    const otherProbe = openSync(file, 'r');
    cleanUps.push(() => closeSync(otherProbe));
    const fileLocks = await loadFileLocks();
    expect(fileLocks.tryLock(otherProbe, 0, 0, { shared: true })).toBe(true);
    cleanUps.push((await lockDirectory(folder))!);
    expect(pipe.locate()).toBeUndefined();
    await ownerThatSaysHello();
    expect(readFileSync(file, 'utf8')).not.toContain('0'.repeat(32));
  });

  test('that a stranger takes between the reading of its name and the connection gets no byte', async () => {
    const owner = await pipe.listen(start, () => {});
    const path = pipe.locate()!;
    await owner.close();
    const stranger = createServer().listen(path);
    cleanUps.push(() => stranger.close());
    await once(stranger, 'listening');
    jest.spyOn(pipe, 'locate').mockReturnValueOnce(path);
    const onReady = jest.fn();
    connectTo(pipe, onReady);
    const [connection] = (await once(stranger, 'connection')) as [Socket];
    expect(await textOf(connection)).toBe('');
    expect(onReady).not.toHaveBeenCalled();
  });

  test('tells a silent connection nothing, and drops it when its time is up', async () => {
    const setTimeout = jest.spyOn(realTime, 'setTimeout');
    await ownerThatSaysHello();
    const received = textOf(connect(pipe.locate()!));
    await until(() => arrived.length === 1);
    const [timeUp] = setTimeout.mock.calls.find(([, ms]) => ms === 5_000)!;
    timeUp();
    expect(await received).toBe('');
  });

  test('keeps only the newest 128 silent connections, and still serves a client', async () => {
    await ownerThatSaysHello();
    for (let i = 0; i < 200; i++) connect(pipe.locate()!).resume();
    await until(() => arrived.length === 200);
    expect(arrived.findIndex(({ destroyed }) => !destroyed)).toBe(200 - 128);
    expect(await textOf(connectTo(pipe))).toBe('hello');
  });
});
