import type { EventEmitter } from 'node:events';
import type { handleUnaryCall, Metadata, ServerUnaryCall } from '@grpc/grpc-js';
import { rightsOf } from '@synod/rpc/internal/server-parts';
import { EtcdError, statusOf } from '../protocol/errors.js';
import type { Method, pb, Request, Response } from '../protocol/protocol.js';
import { weightOf } from '../store/validate.js';
import { encodeAhead, keysPerSlice } from './encoding.js';
import { serveRequest, type Caller, type Port } from './serve-request.js';
import type { EncodedTxn } from './sizes.js';
import { tinyBytes, type Account } from './turns.js';

/**
 * Whether to refuse a call because this server has no majority. etcd's clients ask for that with the metadata
 * `hasleader`.
 */
export function lacksLeader({ hasMajority }: Port, { metadata }: { readonly metadata: Metadata }): boolean {
  return !hasMajority && metadata.get('hasleader')[0] === 'true';
}

export type Call = Omit<ServerUnaryCall<unknown, unknown>, 'request'>;

/** Counts the memory of a call that has one request, or of a batch stream. */
export function memoryOf(
  port: Port,
  call: EventEmitter & Pick<Call, 'cancelled'>,
): { account: () => Account; reserve: Caller['reserve'] } {
  let opened: Account | undefined;
  // The memory account is opened on first use, because most calls have only tiny messages, which are not counted.
  const account = (): Account => {
    if (!opened) call.once('cancelled', (opened = port.turns.open(call, 'unary')).close);
    return opened;
  };
  // The size is measured again after a wait, because the store may have changed.
  const reserve: Caller['reserve'] = (measure, lane) =>
    new Promise((resolve, reject) => {
      const attempt = (): void => {
        if (call.cancelled) return reject(new EtcdError('timedOut'));
        const bytes = measure();
        if (bytes <= tinyBytes) resolve(() => {});
        else if (account().admits(bytes, attempt, lane)) resolve(account().hold(bytes, lane));
      };
      attempt();
    });
  return { account, reserve };
}

/** Serves a method with one request and one response. */
export function unary<M extends Method>(port: Port, method: M): handleUnaryCall<Request<M> | EncodedTxn, Response<M>> {
  return (call, respond) => {
    if (lacksLeader(port, call)) return respond(statusOf(new EtcdError('noLeader')));
    const { account, reserve } = memoryOf(port, call);
    const send = (response: Response<M>, bytes: number): void => {
      // The response takes memory until the stream closes.
      if (bytes > tinyBytes && !call.cancelled) account().hold(bytes);
      respond(null, response);
    };
    serveRequest(port, { rights: rightsOf(call), reserve }, method, call.request, (response) => {
      const range = response as pb.RangeResponse;
      if (method !== 'range' || range.kvs.length <= keysPerSlice) return send(response, weightOf(response));
      return encodeAhead(range, port.node.clock).then((bytes) => send(response, bytes));
    }).catch((error: unknown) => respond(statusOf(error)));
  };
}
