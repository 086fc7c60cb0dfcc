import type { EventEmitter } from 'node:events';
import type { handleServerStreamingCall, handleUnaryCall, ServerWritableStream } from '@grpc/grpc-js';
import { SynodError } from '@synod/kernel';
import { toStatus } from '../errors/wire-errors.js';
import type { Backlog } from '../session/backlog.js';
import type { OpenCall } from '../session/open-call.js';

/**
 * Builds the handler of a unary method. What `handle` throws becomes the call's status. `mutes` is checked when the
 * response or error is ready: if it returns true, nothing is sent.
 */
export function unary<Request, Response>(
  handle: (request: Request, call: OpenCall) => Promise<Response>,
  mutes: (request: Request) => boolean = () => false,
): handleUnaryCall<Request, Response> {
  return (call, callback) => {
    const answer = (...said: Parameters<typeof callback>): void => {
      if (!mutes(call.request)) callback(...said);
    };
    handle(call.request, call).then(
      (response) => answer(null, response),
      (error: unknown) => answer(toStatus(error)),
    );
  };
}

export interface PagedOptions<Page> {
  /**
   * Whether to withhold this page, or the end of the stream if `page` is undefined. Everything after it is withheld
   * too, because the client would mistake a partial result for a complete one.
   */
  readonly mutes: (page: Page | undefined) => boolean;
  readonly backlog: Backlog;
  /** The most bytes of the backlog that one page holds until it is read. */
  readonly pageBytes: number;
}

/** Builds the handler of a method that streams pages. Each page is produced after the previous one was flushed. */
export function paged<Request, Page>(
  handle: (request: Request, call: OpenCall) => AsyncIterable<Page>,
  { mutes, backlog, pageBytes }: PagedOptions<Page>,
): handleServerStreamingCall<Request, Page> {
  return (call) => {
    try {
      call.once('cancelled', backlog.lend(pageBytes));
    } catch (error) {
      if (!mutes(undefined)) fail(call, error);
      return;
    }
    sendAll(call, handle(call.request, call), mutes).catch((error: unknown) => {
      if (!mutes(undefined)) fail(call, error);
    });
  };
}

/** Ends a stream with an error. */
export function fail(call: EventEmitter, error: unknown): void {
  call.emit('error', toStatus(error));
}

/** The error that ends a watch at shutdown. A stream that ended normally would look complete. */
export function stopping(): SynodError {
  return new SynodError('unavailable', 'the server is stopping');
}

async function sendAll<Request, Page>(
  call: ServerWritableStream<Request, Page>,
  pages: AsyncIterable<Page>,
  mutes: (page: Page | undefined) => boolean,
): Promise<void> {
  for await (const page of pages) {
    if (mutes(page) || !(await taken(call, page))) return;
  }
  if (!mutes(undefined)) call.end();
}

/** Writes a page. Resolves with false if the client is gone, because grpc-js never calls back for a cancelled call. */
function taken<Request, Page>(call: ServerWritableStream<Request, Page>, page: Page): Promise<boolean> {
  return new Promise((resolve) => {
    if (call.cancelled) return resolve(false);
    const gone = (): void => resolve(false);
    call.once('cancelled', gone);
    call.write(page, () => {
      call.off('cancelled', gone);
      resolve(true);
    });
  });
}
