// What the processes of the floor tell each other: bytes over one gRPC stream a pair, on the same fast path as Synod's.
import grpc from '@grpc/grpc-js';
import { readFast, writeFast } from '../../../packages/rpc/dist/stream/fast-path.js';

const same = (bytes) => bytes;

const frames = {
  path: '/floor/Frames',
  requestStream: true,
  responseStream: true,
  requestSerialize: same,
  requestDeserialize: same,
  responseSerialize: same,
  responseDeserialize: same,
};

/** A unary call. */
export const echo = { ...frames, path: '/floor/Echo', requestStream: false, responseStream: false };

export const channelOptions = {
  'grpc.enable_retries': 0,
  'grpc.per_rpc_retry_buffer_size': 0,
  'grpc.enable_channelz': 0,
};

/** An operation: its number (4 bytes), its key (8), its value (16). */
export const itemBytes = 28;
/** A transfer: its number, two accounts and the amount, 4 bytes each. */
export const transferBytes = 16;
/** What an account begins with, and what a transfer asks for at most. */
export const initialBalance = 1000;

/** The first byte of a stream: who opened it. */
export const kinds = { client: 1, peer: 2 };
/** The first byte of a frame. A peer's goes on with the number of the frame (4 bytes), and is answered with it. */
export const phases = { write: 0, read: 1 };

/** Opens a stream to a server, as one of `kinds`. `read` gets each frame that comes back. */
export function dial(port, kind, read) {
  const channel = new grpc.Client(`127.0.0.1:${port}`, grpc.credentials.createInsecure(), {
    ...channelOptions,
    'grpc.enable_http_proxy': 0,
  });
  const call = channel.makeBidiStreamRequest(frames.path, same, same);
  call.on('error', () => {}); // its end
  call.on('data', read);
  call.write(Buffer.from([kind]));
  call.on('metadata', () => {
    readFast(call, same);
    writeFast(call, same);
  });
  return {
    write: (frame) => call.write(frame),
    close() {
      call.cancel();
      channel.close();
    },
  };
}

/** Makes this process a server. `client` and `peer` get a stream and each of its frames; `link`, the ports of the others. */
export function serve({ client, peer, link }) {
  const server = new grpc.Server();
  const stream = (call) => {
    let take;
    readFast(call, same);
    call.sendMetadata(new grpc.Metadata());
    call.on('data', (frame) => {
      if (take) take(call, frame);
      else take = frame[0] === kinds.client ? client : peer;
    });
    call.on('error', () => {}); // its end
  };
  server.addService({ frames }, { frames: stream });
  server.bindAsync('127.0.0.1:0', grpc.ServerCredentials.createInsecure(), (_, port) => process.send(port));
  process.on('message', (ports) => {
    link(ports);
    process.send('linked');
  });
  process.on('disconnect', () => process.exit()); // whoever started it is gone
}
