// A relay in front of a store, which makes it answer as some release of etcd does. Like etcd, it has no batches.
import { promisify } from 'node:util';
import * as grpc from '@grpc/grpc-js';
import { pb } from '../src/protocol/protocol.js';

/** One request, also one of a stream. `method` is named as in etcd's protocol, such as `Range`. */
export interface Relayed {
  readonly method: string;
  readonly request: object;
  readonly metadata: grpc.Metadata;
}

export interface Quirks {
  /** Answers a call that has one request. It may throw the result of `failure`. */
  readonly answer?: (call: Relayed, forward: () => Promise<object>) => object | Promise<object>;
  /** Returns the error with which a new stream ends, if it does. */
  readonly refuseStream?: (call: Omit<Relayed, 'request'>) => Error | undefined;
}

export interface Relay {
  readonly endpoint: string;
  /** The requests so far. */
  readonly calls: Relayed[];
  close(): void;
}

const services: grpc.ServiceDefinition[] = [
  pb.KVService,
  pb.LeaseService,
  pb.WatchService,
  pb.MaintenanceService,
  pb.ClusterService,
  pb.AuthService,
];

export function failure(code: grpc.status, details: string): Error {
  return Object.assign(new Error(details), { code, details });
}

export async function startRelay(target: string, quirks: Quirks = {}): Promise<Relay> {
  const { answer = (_, forward) => forward(), refuseStream } = quirks;
  const store = new grpc.Client(target, grpc.credentials.createInsecure());
  const calls: Relayed[] = [];

  const unary = (wire: grpc.MethodDefinition<object, object>, method: string): grpc.handleUnaryCall<object, object> => {
    const send = promisify((request: object, done: grpc.requestCallback<object>) => {
      store.makeUnaryRequest(wire.path, wire.requestSerialize, wire.responseDeserialize, request, done);
    });
    return ({ request, metadata }, respond) => {
      const call = { method, request, metadata };
      calls.push(call);
      Promise.resolve()
        .then(() => answer(call, async () => (await send(request))!))
        .then(
          (response) => respond(null, response),
          ({ code, details }: grpc.ServiceError) => respond({ code, details }),
        );
    };
  };

  const stream = (
    wire: grpc.MethodDefinition<object, object>,
    method: string,
  ): grpc.handleBidiStreamingCall<object, object> => {
    return (near) => {
      const { metadata } = near;
      const refusal = refuseStream?.({ method, metadata });
      if (refusal) return void near.emit('error', refusal);
      const far = store.makeBidiStreamRequest(wire.path, wire.requestSerialize, wire.responseDeserialize);
      near.on('data', (request: object) => calls.push({ method, request, metadata }));
      near.on('cancelled', () => far.cancel());
      far.on('error', () => {}); // the end follows
      near.on('data', (request: object) => far.write(request)).on('end', () => far.end());
      far.on('data', (response: object) => near.write(response)).on('end', () => near.end());
    };
  };

  const server = new grpc.Server();
  for (const service of services) {
    const handlers = Object.entries<grpc.MethodDefinition<object, object>>(service).map(([name, wire]) => {
      const method = wire.path.split('/').at(-1)!;
      return [name, wire.requestStream ? stream(wire, method) : unary(wire, method)];
    });
    server.addService(service, Object.fromEntries(handlers) as grpc.UntypedServiceImplementation);
  }
  const port = await promisify(server.bindAsync.bind(server))('127.0.0.1:0', grpc.ServerCredentials.createInsecure());
  const close = (): void => {
    server.forceShutdown();
    store.close();
  };
  return { endpoint: `127.0.0.1:${port}`, calls, close };
}
