import type { Http2Stream } from 'node:http2';

/** What leads from a layer of a call to the one below it, in the version of grpc-js that package.json names. */
interface Layer {
  readonly call?: Layer;
  readonly nextCall?: Layer;
  readonly child?: Layer;
  readonly underlyingCalls?: readonly Layer[];
  /** The lowest of a client. */
  readonly http2Stream?: Http2Stream;
  /** In that layer: writes a message with its prefix, and ends the call if that fails. */
  sendMessageWithContext?(context: { readonly callback: () => void }, message: Buffer): void;
  /** The lowest of a server. */
  readonly stream?: Http2Stream;
}

/** The layer of a call that holds its stream, which grpc-js does not offer; of a client that of the last attempt. */
export function lowestLayerOf(call: object): Layer {
  const layer: Layer = call;
  const below = layer.call ?? layer.nextCall ?? layer.child ?? layer.underlyingCalls?.at(-1);
  return below ? lowestLayerOf(below) : layer;
}

/** Undefined: none is found. */
export function http2StreamOf(call: object): Http2Stream | undefined {
  const { http2Stream, stream } = lowestLayerOf(call);
  return http2Stream ?? stream;
}
