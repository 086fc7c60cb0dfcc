import { EventEmitter } from 'node:events';
import { BinaryReader } from '@bufbuild/protobuf/wire';
import type {
  MethodDefinition,
  Server,
  ServerDuplexStream,
  ServiceDefinition,
  UntypedServiceImplementation,
} from '@grpc/grpc-js';
import { fail } from './handlers.js';
import { Unreadable } from './unreadable.js';

type Answered = ServerDuplexStream<Buffer, Buffer>;

/**
 * Lets tools such as grpcurl and buf list the server's services. The library is loaded on first use, because loading it
 * takes longer than all the rest of a server's start.
 */
export function addReflection(server: Server, services: readonly string[]): void {
  let loading: Promise<ReadonlyMap<string, Reflection>> | undefined;
  for (const version of ['v1', 'v1alpha']) {
    const path = `/grpc.reflection.${version}.ServerReflection/ServerReflectionInfo`;
    const handle = (call: Answered): void => {
      loading ??= loadReflection(services);
      loading.then((loaded) => reflect(call, loaded.get(path)!)).catch((error: unknown) => fail(call, error));
    };
    server.register(path, handle, asItIs, asItIs, 'bidi');
  }
}

function asItIs(bytes: Buffer): Buffer {
  return bytes;
}

/** One method of the reflection library, with its handler. */
interface Reflection {
  readonly method: MethodDefinition<object, object>;
  readonly handle: (call: EventEmitter) => void;
}

/** Returns the library's methods by path. */
async function loadReflection(services: readonly string[]): Promise<ReadonlyMap<string, Reflection>> {
  const { ReflectionService } = await import('@grpc/reflection');
  // Made by buf: descriptors made from proto files at run time name their types relatively, which strict clients
  // refuse. They are a module, not a file, so that they travel with a bundle.
  const { descriptors } = await import('../gen/descriptors.js');
  // The service reads the files of a definition, whatever kind of definition it is.
  const fileDescriptorProtos = filesIn(Buffer.from(descriptors, 'base64'));
  const shipped = { format: 'Protocol Buffer 3 EnumDescriptorProto', type: {}, fileDescriptorProtos } as const;
  const loaded = new Map<string, Reflection>();
  const addService = (definition: ServiceDefinition, implementation: UntypedServiceImplementation): void => {
    for (const [name, method] of Object.entries<MethodDefinition<object, object>>(definition)) {
      loaded.set(method.path, { method, handle: implementation[name] as Reflection['handle'] });
    }
  };
  new ReflectionService({ shipped }, { services: [...services] }).addToServer({ addService });
  return loaded;
}

/** Answers a call whose messages are bytes. */
async function reflect(call: Answered, { method, handle }: Reflection): Promise<void> {
  const write = (answer: object): void => void call.write(method.responseSerialize(answer));
  const read = Object.assign(new EventEmitter(), { write, end: () => call.end() });
  handle(read);
  // A loop over the call itself would destroy it at its end, before the status is sent.
  const requests = call.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>;
  for await (const bytes of requests) read.emit('data', decode(method, bytes));
  read.emit('end');
}

function decode(method: Reflection['method'], bytes: Buffer): object {
  try {
    return method.requestDeserialize(bytes);
  } catch (cause) {
    throw new Unreadable(cause).error;
  }
}

/** The FileDescriptorProtos of a FileDescriptorSet, each as bytes: `repeated FileDescriptorProto file = 1`. */
function filesIn(set: Uint8Array): Buffer[] {
  const reader = new BinaryReader(set);
  const files: Buffer[] = [];
  while (reader.pos < reader.len) {
    const [field, wireType] = reader.tag();
    if (field === 1) files.push(Buffer.from(reader.bytes()));
    else reader.skip(wireType, field);
  }
  return files;
}
