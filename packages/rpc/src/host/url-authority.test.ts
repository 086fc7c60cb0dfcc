import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { createServer } from 'node:net';
import { Duplex } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { afterEach, expect, test } from '@jest/globals';
import { GrpcHost } from './grpc-host.js';
import { acceptUrlAuthority } from './url-authority.js';

const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

/** Node's client begins as Go's does, with empty settings, and sends any authority. */
async function connectTo(acceptsUrlAuthority: boolean) {
  const host = await GrpcHost.listen({ address: '127.0.0.1:0', services: [], acceptsUrlAuthority });
  const session = connectHttp2(`http://${host.address}`);
  cleanups.push(
    () => host.close(0),
    () => session.on('error', () => {}).destroy(),
  );
  await once(session, 'remoteSettings');
  const check = async (authority: string) => {
    const headers = { ':method': 'POST', ':path': '/grpc.health.v1.Health/Check', ':authority': authority };
    const call = session.request({ ...headers, 'content-type': 'application/grpc', te: 'trailers' });
    call.resume().end(Buffer.alloc(5));
    const [trailers] = (await once(call, 'trailers')) as [Record<string, string>];
    return trailers['grpc-status'];
  };
  return { session, check };
}

test.each(['http://127.0.0.1:2379', 'https://db1.example.com:2379', 'localhost:2379'])(
  'calls with the authority %s are served',
  async (authority) => {
    const { check } = await connectTo(true);
    expect([await check(authority), await check(authority)]).toEqual(['0', '0']);
  },
);

test.each([1, 3, 9, 30])('calls whose authority lists %i endpoints are served', async (count) => {
  const { check } = await connectTo(true);
  const authority = `#initially=[${'http://127.0.0.1:2379;'.repeat(count)}]`;
  expect([await check(authority), await check(authority)]).toEqual(['0', '0']);
});

test('without the option, Node refuses a URL as the authority', async () => {
  const { check } = await connectTo(false);
  await expect(check('http://127.0.0.1:2379')).rejects.toThrow(/PROTOCOL_ERROR|error code 1$/);
});

test('pings before the first call are answered, and that call may still have a URL', async () => {
  const { session, check } = await connectTo(true);
  await new Promise((resolve, reject) => session.ping((error) => (error ? reject(error) : resolve(undefined))));
  expect(await check('http://localhost:2379')).toBe('0');
});

test('an opening is answered whose pieces have all arrived before the first is read', async () => {
  const answers: string[] = [];
  const socket = new Duplex({
    read() {},
    write(answer: Buffer, _encoding, done) {
      answers.push(answer.toString('hex'));
      done();
    },
  });
  cleanups.push(() => socket.destroy());
  const emptySettings = '000000040000000000';
  const opening = Buffer.concat([Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'), Buffer.from(emptySettings, 'hex')]);
  for (const byte of opening) socket.push(Buffer.of(byte));

  const listener = createServer();
  acceptUrlAuthority(listener);
  listener.emit('connection', socket);
  await setImmediate();
  expect(answers).toEqual([emptySettings]);
});
