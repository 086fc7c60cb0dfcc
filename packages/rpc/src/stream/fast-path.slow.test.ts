import { once } from 'node:events';
import { setImmediate as endOfTurn } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import {
  Client,
  compressionAlgorithms,
  credentials,
  Metadata,
  status,
  type ServerDuplexStream,
  type StatusObject,
} from '@grpc/grpc-js';
import { afterEach, describe, expect, jest, test } from '@jest/globals';
import * as fc from 'fast-check';
import { until } from '@synod/kernel/testing';
import { GrpcHost } from '../host/grpc-host.js';
import { cleanup } from '../testing/cleanup.js';
import { grpcMessage } from '../testing/raw-streams.js';
import { readFast, takeFastPath, writeFast } from './fast-path.js';
import { http2StreamOf } from './layers.js';

const keep = cleanup(afterEach);

function serialize(text: string): Buffer {
  if (text === 'unwritable') throw new Error(text);
  return Buffer.from(text, 'latin1');
}

function deserialize(bytes: Buffer): string {
  const text = bytes.toString('latin1');
  if (text === 'unreadable') throw new Error(text);
  return text;
}

const talk = {
  ...{ path: '/test.Talk/Talk', requestStream: true, responseStream: true },
  ...{ requestSerialize: serialize, requestDeserialize: deserialize },
  ...{ responseSerialize: serialize, responseDeserialize: deserialize },
};

/** Both ends of one call, which may carry gzip. */
async function open(maxReceiveBytes = 1 << 20) {
  let server!: ServerDuplexStream<string, string>;
  const heard: string[] = [];
  const implementation = {
    talk(call: typeof server) {
      server = call;
      call.on('data', (text: string) => heard.push(text)).on('end', () => call.end());
      call.sendMetadata(new Metadata());
    },
  };
  const services = [{ name: 'test.Talk', definition: { talk }, implementation }];
  const host = keep(await GrpcHost.listen({ address: '127.0.0.1:0', services, limits: { maxReceiveBytes } }));
  const options = { 'grpc.default_compression_algorithm': compressionAlgorithms.gzip };
  const channel = keep(new Client(host.address, credentials.createInsecure(), options));
  const client = channel.makeBidiStreamRequest(talk.path, serialize, deserialize);
  keep({ close: () => client.cancel() });
  const answers: string[] = [];
  client.on('data', (text: string) => answers.push(text)).on('error', () => {});
  const ended = new Promise<status>((resolve) => client.on('status', ({ code }: StatusObject) => resolve(code)));
  await once(client, 'metadata');
  readFast(client, deserialize);
  writeFast(client, serialize);
  /** As if the network had cut it so. */
  const arrives = (piece: Buffer) => http2StreamOf(server)!.emit('data', piece);
  return { client, server, heard, answers, ended, arrives };
}

describe('the fast path', () => {
  test('is taken at both ends with this version of grpc-js, and again after a long message', async () => {
    const { client, server, heard, answers } = await open();
    const readSlowly = [jest.spyOn(server, 'push'), jest.spyOn(client, 'push')];
    const writtenSlowly = jest.spyOn(client.call!, 'sendMessageWithContext');
    const long = 'x'.repeat(100_000);
    const texts = ['a', '', long, 'b'];
    for (const [i, text] of texts.entries()) {
      client.write(text);
      server.write(text);
      await until(() => heard.length > i && answers.length > i);
    }
    expect([heard, answers]).toEqual([texts, texts]);
    for (const spy of readSlowly) expect(spy.mock.calls).toEqual([[long]]);
    expect(writtenSlowly).not.toHaveBeenCalled();
  });

  test('keeps the order of messages however they are cut or compressed, and emits none to a call that is paused', async () => {
    const { server, heard, arrives } = await open();
    let whilePaused = 0;
    server.on('data', () => (whilePaused += Number(server.isPaused())));
    const step = fc.record({
      form: fc.constantFrom('whole', 'whole', 'cut', 'compressed', 'twice'),
      then: fc.constantFrom('nothing', 'wait', 'wait', 'pause', 'resume'),
    });
    const property = fc.property(fc.array(step, { maxLength: 12 }), async (steps) => {
      const sent: string[] = [];
      for (const [i, { form, then }] of steps.entries()) {
        const content = grpcMessage(Buffer.from([i])); // cut from its prefix, it looks like a message itself
        const message = grpcMessage(content);
        const pieces = {
          whole: [message],
          cut: [message.subarray(0, 5), content],
          compressed: [grpcMessage(gzipSync(content)).fill(1, 0, 1)],
          twice: [Buffer.concat([message, message])],
        };
        pieces[form].forEach(arrives);
        sent.push(...new Array<string>(form === 'twice' ? 2 : 1).fill(deserialize(content)));
        if (then === 'wait') await endOfTurn();
        else if (then !== 'nothing') server[then]();
      }
      server.resume();
      arrives(grpcMessage(serialize('last')));
      await until(() => !isBeginning(heard, sent));
      expect(heard.splice(0)).toEqual([...sent, 'last']);
    });
    await fc.assert(property, { seed: 38, numRuns: 300, endOnFailure: true });
    expect(whilePaused).toBe(0);
  });

  test('sends the writes of one turn together, and not one in each turn', async () => {
    const { client, heard } = await open();
    const texts = Array.from({ length: 100 }, (_, i) => String(i));
    for (const text of texts) client.write(text);
    let turns = 0;
    for (; heard.length < texts.length; turns++) await endOfTurn();
    expect(turns).toBeLessThan(10);
    expect(heard).toEqual(texts);
  });

  test('holds writes back once a mebibyte waits for the network', async () => {
    const { client } = await open();
    for (let i = 0; i < 10; i++) client.write('x'.repeat(400_000));
    expect(client.writableLength).toBe(8);
  });

  test('delivers all that was written before the end', async () => {
    const { client, heard, ended } = await open();
    const texts = Array.from({ length: 100 }, (_, i) => String(i).repeat(1000));
    for (const text of texts) client.write(text);
    client.end();
    expect(await ended).toBe(status.OK);
    expect(heard).toEqual(texts);
  });

  test.each([
    ['too long for the server', status.RESOURCE_EXHAUSTED],
    ['unreadable', status.INVALID_ARGUMENT],
    ['unwritable', status.INTERNAL],
  ])('leaves a message that is %s to grpc-js, which ends the call', async (text, code) => {
    const { client, heard, ended } = await open(16);
    client.write(text);
    client.write('behind it');
    expect(await ended).toBe(code);
    expect(heard).toEqual([]);
  });

  test('lets a client hear that its connection broke under a write', async () => {
    const { client, server, ended } = await open();
    client.write('x'.repeat(500_000));
    http2StreamOf(server)!.session!.destroy();
    client.write('behind it');
    expect(await ended).not.toBe(status.OK);
  });
});

function isBeginning(part: readonly string[], whole: readonly string[]): boolean {
  return part.every((text, i) => text === whole[i]);
}

test.each([
  [1, 1],
  [3, 6],
])('a client that writes %i messages before the first response keeps its order', async (early, slowWrites) => {
  const echo = (call: ServerDuplexStream<string, string>) => void call.pipe(call);
  const services = [{ name: 'test.Talk', definition: { talk }, implementation: { talk: echo } }];
  const host = keep(await GrpcHost.listen({ address: '127.0.0.1:0', services }));
  const channel = keep(new Client(host.address, credentials.createInsecure()));
  const same = (bytes: Buffer) => bytes;
  const client = channel.makeBidiStreamRequest(talk.path, same, same);
  const writtenSlowly = jest.spyOn(client.call!, 'sendMessageWithContext');
  takeFastPath(client);
  const answers: string[] = [];
  client.on('data', (bytes: Buffer) => answers.push(deserialize(bytes)));
  const texts = [...'abcdef'];
  for (const text of texts.slice(0, early)) client.write(serialize(text));
  await once(client, 'data');
  for (const text of texts.slice(early)) client.write(serialize(text));
  client.end();
  await once(client, 'end');
  expect(answers).toEqual(texts);
  expect(writtenSlowly).toHaveBeenCalledTimes(slowWrites);
});
