import { once } from 'node:events';
import { connect as connectSocket, type Socket } from 'node:net';
import { connect, type ClientHttp2Session, type ClientHttp2Stream, type IncomingHttpHeaders } from 'node:http2';

/** Frames these bytes as one gRPC message. `announced` is the length that its prefix states. */
export function grpcMessage(bytes: Uint8Array, announced = bytes.length): Buffer {
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(announced, 1);
  return Buffer.concat([prefix, bytes]);
}

/** A raw HTTP/2 client, for tests that break the rules of gRPC. */
export class RawStreams {
  readonly #session: ClientHttp2Session;
  readonly #socket: Socket;

  /** `takes` is the flow-control window of each stream, in bytes. */
  constructor(address: string, { takes = 65_535 }: { readonly takes?: number } = {}) {
    const { hostname, port } = new URL(`http://${address}`);
    this.#socket = connectSocket(Number(port), hostname);
    const createConnection = (): Socket => this.#socket;
    this.#session = connect(`http://${address}`, { createConnection, settings: { initialWindowSize: takes } });
    this.#session.on('error', () => undefined);
  }

  /** Opens a stream to the method with this path, such as `/synod.node.v1.NodeService/Describe`. */
  open(path: string): ClientHttp2Stream {
    const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc', te: 'trailers' };
    return this.#session.request(headers).on('error', () => undefined);
  }

  /** Destroys the socket, not the session: Node 20 hangs when it ends a session whose writes wait for the server. */
  close(): void {
    this.#socket.destroy();
  }
}

/** The HTTP/2 code that a stream ended with. */
export async function codeAtEnd(stream: ClientHttp2Stream): Promise<number | undefined> {
  if (!stream.destroyed) await new Promise((resolve) => stream.once('close', resolve));
  return stream.rstCode;
}

/** `grpc-status` of a call that is refused without an answer. */
export async function statusOf(stream: ClientHttp2Stream): Promise<string | string[] | undefined> {
  const [headers] = (await once(stream, 'response')) as [IncomingHttpHeaders];
  return headers['grpc-status'];
}
