// Decides whether a server can have read a call that has failed, which is what makes it safe to send a write again.
//
// HTTP/2 defines `REFUSED_STREAM` to mean that a request was not processed, but proxies do not keep to that. HAProxy
// sends it when its connection to a server closes before a response, although that server may have run the request. So
// a call counts as unread only if it never left this process, or if its stream's id is above the last id of a GOAWAY.
import type { EventEmitter } from 'node:events';
import { constants, type Http2Session, type Http2Stream, type IncomingHttpHeaders } from 'node:http2';
import type { StatusObject } from '@grpc/grpc-js';
import { realTime } from '@synod/kernel/internal/real-time';
import { httpAnswerDetails, isHttpAnswer } from '../errors/http-answers.js';
import { status } from '../grpc/status.js';
import { http2StreamOf, lowestLayerOf } from '../stream/layers.js';

/** The type of the HTTP/2 frame that opens a stream. */
const headersFrame = 1;
/** The texts with which grpc-js ends a call for which it could not open a stream. It reports that in no other way. */
const noStream = /^(No connection established|Name resolution failed|Failed to start HTTP\/2 stream)/;

/** For each connection that has carried a call, the highest id of a stream that its other end may process. */
const lastStreamIds = new WeakMap<Http2Session, number>();

/**
 * Follows one call on its way to the server. Create it in the turn of the event loop in which the call was made. If the
 * private fields of grpc-js that lead to the call's stream are gone, no call that was sent counts as unread.
 *
 * It also ends the call at the headers of an HTTP answer. grpc-js would read an error page as a message, and report
 * that as too large, or wait for its rest.
 */
export class Delivery {
  readonly #call: EventEmitter;
  readonly #onServed: () => void;
  /** The call's connection. It is kept here, because a stream forgets it when it closes. */
  #session: Http2Session | undefined;
  #wasHeldBack = false;
  #hasResponse = false;
  #hasHttpAnswer = false;

  /** `onServed` is called if a response begins that is gRPC. */
  constructor(call: EventEmitter, onServed: () => void) {
    this.#call = call;
    this.#onServed = onServed;
    call.once('metadata', () => (this.#hasResponse = true));
    // grpc-js opens the stream in a chain of microtasks. A tick that a microtask queues runs after all of them, and
    // before the connection is read again.
    realTime.queueMicrotask(() => realTime.nextTick(() => this.#watchStream()));
  }

  /** Whether it is certain that no server has read the call, which has ended with this status. */
  isUnread(end: StatusObject): boolean {
    // A proxy's status could have the same text as one of grpc-js. Unlike those, it comes with HTTP headers.
    if (this.#hasResponse || Object.keys(end.metadata.getMap()).length > 0) return false;
    const stream = http2StreamOf(this.#call);
    if (!stream) return noStream.test(end.details);
    return this.#wasHeldBack || this.#isBeyondGoaway(stream);
  }

  /** Whether the call has left this process and is not over. Beyond a server's limit of streams, calls wait here. */
  get isInFlight(): boolean {
    const state = http2StreamOf(this.#call)?.state.state;
    return state === constants.NGHTTP2_STREAM_STATE_OPEN || state === constants.NGHTTP2_STREAM_STATE_HALF_CLOSED_LOCAL;
  }

  /** Whether the call got `REFUSED_STREAM` instead of a response. A server may still have run it. */
  get wasRefused(): boolean {
    return !this.#hasResponse && http2StreamOf(this.#call)?.rstCode === constants.NGHTTP2_REFUSED_STREAM;
  }

  /** Whether the response is not gRPC. The call still emits its headers as `metadata`, and then fails. */
  get hasHttpAnswer(): boolean {
    return this.#hasHttpAnswer;
  }

  #isBeyondGoaway({ id }: Http2Stream): boolean {
    const lastId = this.#session && lastStreamIds.get(this.#session);
    return id !== undefined && lastId !== undefined && id > lastId;
  }

  #watchStream(): void {
    const stream = http2StreamOf(this.#call);
    if (!stream?.session) return;
    this.#session = stream.session;
    watchGoaways(stream.session);
    // After a GOAWAY with any last id, Node does not send the streams that were still waiting for their turn.
    stream.on('frameError', (frameType: number) => {
      if (frameType === headersFrame) this.#wasHeldBack = true;
    });
    // This listener comes before that of grpc-js, which emits `metadata`.
    stream.prependListener('response', (headers: IncomingHttpHeaders) => this.#responded(headers));
  }

  #responded(headers: IncomingHttpHeaders): void {
    this.#hasResponse = true;
    this.#hasHttpAnswer = isHttpAnswer(headers);
    if (!this.#hasHttpAnswer) return this.#onServed();
    lowestLayerOf(this.#call).cancelWithStatus?.(status.UNAVAILABLE, httpAnswerDetails(headers));
  }
}

function watchGoaways(session: Http2Session): void {
  if (lastStreamIds.has(session)) return;
  lastStreamIds.set(session, Infinity);
  session.on('goaway', (_code: number, lastStreamId: number) => lastStreamIds.set(session, lastStreamId));
}
