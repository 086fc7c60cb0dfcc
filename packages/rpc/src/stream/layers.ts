import type { Http2Stream } from 'node:http2';
import type { status } from '@grpc/grpc-js';

/** The private fields that link the layers of a call, in the version of grpc-js that package.json names. */
interface Layer {
  readonly call?: Layer;
  readonly nextCall?: Layer;
  readonly child?: Layer;
  readonly underlyingCalls?: readonly Layer[];
  /** Set in the lowest layer of a client. */
  readonly http2Stream?: Http2Stream;
  /** Set in the lowest layer of a client. It writes a message with its prefix, and ends the call if that fails. */
  sendMessageWithContext?(context: { readonly callback: (() => void) | undefined }, message: Buffer): void;
  /** Set in the lowest layer of a client. It ends the call, unless that has a status already. */
  cancelWithStatus?(code: status, details: string): void;
  /** Set in the lowest layer of a server. */
  readonly stream?: Http2Stream;
}

/** Finds the private layer of a call that holds its HTTP/2 stream. */
export function lowestLayerOf(call: object): Layer {
  const layer: Layer = call;
  const below = layer.call ?? layer.nextCall ?? layer.child ?? layer.underlyingCalls?.at(-1);
  return below ? lowestLayerOf(below) : layer;
}

/** Returns the HTTP/2 stream of a call, or undefined if none is found. */
export function http2StreamOf(call: object): Http2Stream | undefined {
  const { http2Stream, stream } = lowestLayerOf(call);
  return http2Stream ?? stream;
}
