import { SynodError } from '@synod/kernel';
import type { ServerConnection } from '@synod/transport/client';
import { eitherSignal } from './arguments.js';
import type { ClientCore } from '../client-core.js';

/** Streams from one server until the signal is aborted. Throws when the server goes away, even in a graceful stop. */
export function watchServer<T>(
  core: ClientCore,
  server: string,
  signal: AbortSignal | undefined,
  watch: (calls: ServerConnection, until: AbortSignal) => AsyncIterable<T>,
): AsyncGenerator<T> {
  return whileListening(signal, async function* (until) {
    const { calls, address } = await core.servers.named(server, core.deadline({ signal: until }));
    yield* watch(calls, until);
    if (!until.aborted) throw new SynodError('unavailable', `the server at ${address} has stopped`);
  });
}

/**
 * Streams values until `signal` is aborted or the reader leaves its loop. Leaving aborts `until`, because a plain
 * generator that waits for its next value ends only once that value has come, which may be never.
 */
export function whileListening<T>(
  signal: AbortSignal | undefined,
  values: (until: AbortSignal) => AsyncIterable<T>,
): AsyncGenerator<T> {
  const left = new AbortController();
  const until = eitherSignal(signal, left.signal);
  const stream = untilAborted(values(until), until);
  const leave = stream.return.bind(stream);
  stream.return = (value) => {
    left.abort();
    return leave(value);
  };
  // `Readable.from` calls `throw` when its stream fails, as when a browser disconnects.
  stream.throw = async (error: unknown) => {
    await stream.return(undefined);
    throw error;
  };
  return stream;
}

/** Ignores errors after the abort, because that is the normal end of a watch. */
async function* untilAborted<T>(values: AsyncIterable<T>, until: AbortSignal): AsyncGenerator<T> {
  try {
    yield* values;
  } catch (error) {
    if (!until.aborted) throw error;
  }
}
