// Renews leases through etcd's `LeaseKeepAlive`, for a server that lacks Synod's batch service.
import type { SynodError } from '@synod/kernel';
import { pb } from '../../protocol/protocol.js';
import { ClientStream, type StreamContext } from './client-stream.js';
import type { PendingCall } from './pending-call.js';

const wire = pb.LeaseService.leaseKeepAlive;
/** Only if more renewals than this are due together do they share streams. */
const maxStreamsAtOnce = 256;

/**
 * Gives each renewal a new stream, unless there are more than `maxStreamsAtOnce`. A follower of etcd passes the
 * renewals of one stream to its leader one after the other, and etcd's gRPC proxy answers a second renewal of a lease
 * on one stream only at its own pace.
 */
export function renewSingly(context: StreamContext, calls: readonly PendingCall[]): void {
  const perStream = Math.ceil(calls.length / maxStreamsAtOnce);
  for (let at = 0; at < calls.length; at += perStream) new RenewalStream(context, calls.slice(at, at + perStream));
}

/**
 * A stream for a fixed set of lease renewals. It is half-closed only after its last answer, because etcd's gRPC proxy
 * would drop the open renewals.
 */
class RenewalStream extends ClientStream {
  #unanswered: PendingCall[];

  constructor(context: StreamContext, calls: PendingCall[]) {
    super(context, wire.path);
    this.#unanswered = calls;
  }

  protected get isNeeded(): boolean {
    return this.#unanswered.some((call) => !call.hasEnded);
  }

  protected opened(): void {
    this.#unanswered = this.#unanswered.filter((call) => !call.hasEnded);
    for (const call of this.#unanswered) {
      call.state = 'streamed';
      this.write(call.encoded);
    }
    this.#closeIfAnswered();
  }

  /** An answer is for the oldest open renewal of its lease. */
  protected received(message: Buffer): void {
    const response = wire.responseDeserialize(message);
    const at = this.#unanswered.findIndex(({ request }) => (request as pb.LeaseKeepAliveRequest).ID === response.ID);
    if (at < 0) return;
    const [call] = this.#unanswered.splice(at, 1);
    call!.succeed(response);
    this.#closeIfAnswered();
  }

  protected ended(error: SynodError): void {
    for (const call of this.#unanswered) call.fail(error);
  }

  #closeIfAnswered(): void {
    if (this.#unanswered.length === 0) this.halfClose();
  }
}
