import type { ServiceDefinition } from '@grpc/grpc-js';
import { SynodError } from '@synod/kernel';

/** In place of a request that can not be read. */
export class Unreadable {
  readonly error: SynodError;

  constructor(cause: unknown) {
    const why = cause instanceof Error ? cause.message : String(cause);
    this.error = new SynodError('invalid_argument', `the request cannot be decoded: ${why}`, { cause });
  }
}

/** The same service, whose requests never throw: grpc-js would say that the server is broken (`INTERNAL`), and no more. */
export function readable<D extends ServiceDefinition>(definition: D): D {
  const methods = Object.entries(definition).map(([name, method]) => {
    const requestDeserialize = (bytes: Buffer): unknown => {
      try {
        return method.requestDeserialize(bytes);
      } catch (cause) {
        return new Unreadable(cause);
      }
    };
    return [name, { ...method, requestDeserialize }];
  });
  return Object.fromEntries(methods) as D;
}
