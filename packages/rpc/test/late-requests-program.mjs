// Sends requests to a host just as their connection is closed, and prints `done`. The argument says who closes it: the
// `server` or the `client`. The frames are made by hand, so that they are in the socket before the server polls it.
import { once } from 'node:events';
import { connect } from 'node:net';
import { GrpcHost } from '@synod/rpc/server';

const closer = process.argv[2];
const rounds = 100;
const frameTypes = { headers: 1, settings: 4, goaway: 7 };
const endHeaders = 4;

function frame(type, flags, stream, payload) {
  const header = Buffer.alloc(9);
  header.writeUIntBE(payload.length, 0, 3);
  header.writeUInt8(type, 3);
  header.writeUInt8(flags, 4);
  header.writeUInt32BE(stream, 5);
  return Buffer.concat([header, payload]);
}

/** The start of a health check, with each header as a literal of HPACK. */
function request(stream) {
  const headers = {
    ':method': 'POST',
    ':scheme': 'http',
    ':path': '/grpc.health.v1.Health/Check',
    ':authority': 'localhost',
    'content-type': 'application/grpc',
  };
  const literals = Object.entries(headers).map(([name, value]) =>
    Buffer.from([0, name.length, ...Buffer.from(name), value.length, ...Buffer.from(value)]),
  );
  return frame(frameTypes.headers, endHeaders, stream, Buffer.concat(literals));
}

for (let round = 0; round < rounds; round++) {
  const host = await GrpcHost.listen({ address: '127.0.0.1:0', services: [] });
  const socket = connect({ host: '127.0.0.1', port: host.port, noDelay: true }).on('error', () => {});
  const closed = new Promise((resolve) => socket.on('close', resolve));
  await once(socket, 'data');
  // After an immediate, the server polls the socket before it sends its GOAWAY.
  await new Promise(setImmediate);
  const start = [Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'), frame(frameTypes.settings, 0, 0, Buffer.alloc(0))];
  if (closer === 'server') {
    socket.write(Buffer.concat([...start, request(1)]));
  } else {
    // The first request keeps the session open after the client's GOAWAY.
    socket.end(Buffer.concat([...start, request(1), frame(frameTypes.goaway, 0, 0, Buffer.alloc(8)), request(3)]));
    await closed;
  }
  await host.close();
  await closed;
}
console.log('done');
