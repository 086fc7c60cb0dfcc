import type { TransportEvents } from '@synod/kernel';
import { status } from '../grpc/status.js';
import type { MessageCodec } from '../encoding/message-codec.js';
import type { Hello } from '../gen/synod/peer/v1/peer.js';
import type { Guests } from './guests.js';
import { decodeFrom, type InboundStream, type Receiver } from './inbound-stream.js';
import type { LinkHistories } from './link-histories.js';
import type { LinkLog } from './link-log.js';
import { closedForNow, type PeerLink } from './peer-link.js';

interface Parts<M> {
  readonly link: PeerLink;
  readonly stream: InboundStream;
  readonly hello: Hello;
  readonly events: TransportEvents<M>;
  readonly codec: MessageCodec<M>;
  readonly log: LinkLog;
  readonly histories: LinkHistories;
  readonly guests: Guests;
  /** An injected fault: while it returns true, the peer's messages, write numbers and heartbeats are ignored. */
  readonly isDropped: () => boolean;
}

/** Passes on what arrives on a stream that was welcomed. */
export function receiverOf<M>(parts: Parts<M>): Receiver {
  const { link, stream, hello, events, codec, log, histories, guests, isDropped } = parts;
  return {
    heard(number) {
      if (isDropped()) return;
      link.liveness.heard();
      events.heard(link.peer, number);
    },
    fragment() {
      if (!isDropped()) link.liveness.heard();
    },
    heartbeat(heartbeat) {
      if (!isDropped()) link.liveness.heard(heartbeat);
    },
    history(history) {
      link.history = history;
      if (histories.mustWait({ ...hello, history })) return stream.end(status.UNAVAILABLE, closedForNow);
      const reason = histories.judge({ ...hello, history });
      if (reason === undefined) histories.accept({ ...hello, history });
      else stream.end(status.FAILED_PRECONDITION, reason);
    },
    message(bytes) {
      if (!isDropped()) events.deliver(link.peer, decodeFrom(link.peer, bytes, codec));
    },
    ended(error) {
      if (error) log.failed(link.peer, error);
      link.lost(stream);
      guests.review(link);
    },
  };
}
