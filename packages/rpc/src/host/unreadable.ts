import type { ServiceDefinition } from '@grpc/grpc-js';
import { SynodError } from '@synod/kernel';

/** Stands in for a request that cannot be decoded. */
export class Unreadable {
  readonly error: SynodError;

  constructor(cause: unknown) {
    const why = cause instanceof Error ? cause.message : String(cause);
    this.error = new SynodError('invalid_argument', `the request cannot be decoded: ${why}`, { cause });
  }
}

/**
 * Wraps a service's decoders to return `Unreadable` instead of throwing, which grpc-js would report as a bare
 * `INTERNAL`.
 */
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
