// A client of etcd's protocol that shares nothing with Synod: it is made from the proto files of the `etcd3` package.
import { createRequire } from 'node:module';
import { Client, credentials, Metadata, type ClientDuplexStream, type ServiceError } from '@grpc/grpc-js';
import { loadSync, type MethodDefinition, type PackageDefinition, type ServiceDefinition } from '@grpc/proto-loader';

export type { PackageDefinition };

const protoFile = createRequire(import.meta.url).resolve('etcd3/proto/rpc.proto');
const definitions = loadSync(protoFile, { keepCase: true, longs: String, defaults: true });

/** The definitions in a proto file and its imports, with the names that they have there. */
export function loadProto(file: string, includeDirs?: string[]): PackageDefinition {
  return loadSync(file, { keepCase: true, includeDirs });
}

/** By `Service.Method`. */
export const methods: ReadonlyMap<string, MethodDefinition<Message, Message>> = new Map(
  ['KV', 'Watch', 'Lease', 'Cluster', 'Maintenance', 'Auth'].flatMap((service) =>
    Object.entries(definitions[`etcdserverpb.${service}`] as ServiceDefinition).map(
      ([name, method]) => [`${service}.${name}`, method as MethodDefinition<Message, Message>] as const,
    ),
  ),
);

/** A message. Fields have their names in the proto file; 64-bit integers are strings, and enums are numbers. */
export interface Message {
  [field: string]: unknown;
  header?: { revision: string; member_id: string };
  error?: { code: number; details: string };
}

/** In PEM. */
export interface Certificates {
  readonly ca: string | Uint8Array;
  readonly cert?: string | Uint8Array;
  readonly key?: string | Uint8Array;
}

const timeoutMs = 60_000;

export class ForeignClient {
  readonly #client: Client;

  constructor(address: string, tls?: Certificates) {
    const [ca, key, cert] = [tls?.ca, tls?.key, tls?.cert].map((pem) => (pem ? Buffer.from(pem) : null));
    this.#client = new Client(address, tls ? credentials.createSsl(ca, key, cert) : credentials.createInsecure(), {
      'grpc.enable_http_proxy': 0,
      // grpc-js would send the IP address as the TLS server name, which newer versions of Node refuse.
      ...(tls && { 'grpc.ssl_target_name_override': 'localhost' }),
      'grpc.use_local_subchannel_pool': 1,
      'grpc.initial_reconnect_backoff_ms': 50,
      'grpc.max_reconnect_backoff_ms': 200,
      'grpc.max_receive_message_length': -1,
    });
  }

  /** Sends one request once the server listens. Resolves to the first response, or to `{ error: { code, details } }`. */
  call(name: string, request: Message = {}): Promise<Message> {
    const stream = this.stream(name, Date.now() + timeoutMs);
    stream.end(request);
    return new Promise((resolve) => {
      stream.once('data', resolve);
      stream.on('error', ({ code, details }: ServiceError) => resolve({ error: { code, details } }));
    });
  }

  stream(name: string, deadline = Infinity): ClientDuplexStream<Message, Message> {
    const { path, requestSerialize, responseDeserialize } = methods.get(name)!;
    const metadata = new Metadata({ waitForReady: true });
    return this.#client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize, metadata, { deadline });
  }

  close(): void {
    this.#client.close();
  }
}
