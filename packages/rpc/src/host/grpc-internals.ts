import { connect } from 'node:http2';
import { Server as SocketServer } from 'node:net';
import { logVerbosity, Server, ServerCredentials, setLogVerbosity } from '@grpc/grpc-js';
import { SynodError } from '@synod/kernel';
import { http2StreamOf } from '../stream/layers.js';
import { streamPair } from '../stream/stream-pair.js';
import { watchCalls } from './call-watch.js';

/** The HTTP/2 servers behind a gRPC server, from a private field; empty if grpc-js keeps them elsewhere. */
export function listenersOf(server: Server): SocketServer[] {
  const { http2Servers } = server as unknown as { readonly http2Servers?: Partial<ReadonlyMap<unknown, unknown>> };
  return [...(http2Servers?.keys?.() ?? [])].filter((listener) => listener instanceof SocketServer);
}

/**
 * Node closes a connection whose client cancels over 1,000 calls in a burst, or 33 a second, and etcd's clients cancel a
 * watch for each lock. Call this before the bind.
 */
export function allowManyCancellations(server: Server): void {
  const { commonServerOptions = {} } = server as unknown as { readonly commonServerOptions?: object };
  Object.assign(commonServerOptions, { streamResetBurst: 65_536, streamResetRate: 10_000 });
}

/**
 * Checks that grpc-js still has the private fields on which a server's limits depend, by making one call over an
 * in-memory connection. No public interface can replace them, so it rejects with `SynodError` `config` if one is gone.
 * The fast path needs no check here: it looks for its fields on every stream, and leaves the messages to grpc-js if it
 * finds none.
 */
export async function checkGrpcInternals(): Promise<void> {
  let hasStream = false;
  const watcher = watchCalls([
    (_, call) => {
      hasStream = typeof http2StreamOf(call)?.session?.setLocalWindowSize === 'function';
      return { arrived: () => new SynodError('refused', 'the check is over') };
    },
  ]);
  const server = new Server({ interceptors: [watcher], 'grpc.enable_channelz': 0 });
  const path = '/synod.Check/Check';
  const same = (bytes: Buffer): Buffer => bytes;
  server.register(path, () => {}, same, same, 'unary');
  const [near, far] = streamPair();
  server.createConnectionInjector(ServerCredentials.createInsecure()).injectConnection(far);
  const hasListeners = listenersOf(server).length > 0;
  const session = connect('http://localhost', { createConnection: () => near }).on('error', () => {});
  await new Promise((resolve) => {
    const request = session.request({ ':method': 'POST', ':path': path, 'content-type': 'application/grpc' });
    request.on('error', resolve).on('close', resolve).resume().end();
  });
  session.destroy();
  far.destroy();
  server.forceShutdown();
  if (hasStream && hasListeners) return;
  const hidden = hasStream ? 'the listeners of a server' : 'the HTTP/2 stream of a call';
  throw new SynodError(
    'config',
    `the installed @grpc/grpc-js does not expose ${hidden}, which Synod needs to limit what clients can take; ` +
      'install the version that @synod/transport depends on, and remove any override of it',
  );
}

/**
 * Switches off the log of grpc-js for the whole process, unless `GRPC_VERBOSITY` or `GRPC_NODE_VERBOSITY` asks for it. For
 * executables that print errors themselves; a library must leave this to its host program.
 */
export function silenceGrpcLog(): void {
  if (!process.env['GRPC_VERBOSITY'] && !process.env['GRPC_NODE_VERBOSITY']) setLogVerbosity(logVerbosity.NONE);
}
