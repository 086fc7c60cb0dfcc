import type { EventEmitter } from 'node:events';
import {
  Client,
  credentials,
  type CallOptions,
  type ClientDuplexStream,
  type ClientReadableStream,
  type MethodDefinition,
  type ServiceError,
} from '@grpc/grpc-js';

type Method<Request, Response> = Pick<
  MethodDefinition<Request, Response>,
  'path' | 'requestSerialize' | 'responseDeserialize'
>;

/** Makes calls as a third-party gRPC client would: it checks nothing, and sees raw statuses and trailing metadata. */
export class RawCalls {
  readonly #client: Client;

  constructor(address: string) {
    this.#client = new Client(address, credentials.createInsecure(), { 'grpc.enable_http_proxy': 0 });
  }

  unary<Request, Response>(
    { path, requestSerialize, responseDeserialize }: Method<Request, Response>,
    request: Request,
    options: CallOptions = {},
  ): Promise<Response> {
    return new Promise((resolve, reject) => {
      const done = (error: ServiceError | null, response?: Response): void => {
        if (error) reject(error);
        else resolve(response!);
      };
      this.#client.makeUnaryRequest(path, requestSerialize, responseDeserialize, request, options, done);
    });
  }

  /** Makes a call that is expected to fail, and returns its error as it was sent. */
  async failure<Request, Response>(method: Method<Request, Response>, request: Request): Promise<RawFailure> {
    const error = await this.unary(method, request).then(
      () => undefined,
      (failed: ServiceError) => failed,
    );
    return {
      status: error?.code,
      details: error?.details,
      code: error?.metadata.get('synod-code')[0],
      definite: error?.metadata.get('synod-definite')[0],
    };
  }

  duplex<Request, Response>({
    path,
    requestSerialize,
    responseDeserialize,
  }: Method<Request, Response>): ClientDuplexStream<Request, Response> {
    return bearing(this.#client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize));
  }

  pages<Request, Page>(
    { path, requestSerialize, responseDeserialize }: Method<Request, Page>,
    request: Request,
  ): ClientReadableStream<Page> {
    return bearing(this.#client.makeServerStreamRequest(path, requestSerialize, responseDeserialize, request));
  }

  close(): void {
    this.#client.close();
  }
}

/** Ignores a stream's errors, because a test cancels its streams when it ends, which must not fail the test. */
function bearing<Stream extends EventEmitter>(call: Stream): Stream {
  return call.on('error', () => undefined);
}

/** An error as it was sent. A field is undefined if the call did not fail, or if the error did not include it. */
export interface RawFailure {
  readonly status: number | undefined;
  readonly details: string | undefined;
  readonly code: string | Buffer | undefined;
  readonly definite: string | Buffer | undefined;
}
