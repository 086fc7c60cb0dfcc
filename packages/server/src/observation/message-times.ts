import { Fifo, type Input, type Time } from '@synod/kernel';
import type { Metrics } from '@synod/metrics';
import type { ServedProtocol } from '../served-protocol.js';

/**
 * Measures the time from the step that receives a message, from a peer or from the server itself, to the release of its
 * output, including the durable write. Each message type is reported as if it were an RPC method.
 */
export class MessageTimes {
  readonly #metrics: Metrics;
  readonly #now: () => Time;
  readonly #methods = new Map<string, string>();
  /** When each step ran whose output still waits for its write. Outputs are released in the order of their steps. */
  readonly #taken = new Fifo<Time>();

  constructor(metrics: Metrics, now: () => Time) {
    this.#metrics = metrics;
    this.#now = now;
  }

  stepped(at: Time): void {
    this.#taken.push(at);
  }

  released(input: Input<ServedProtocol>): void {
    const at = this.#taken.shift()!;
    if (input.kind === 'deliver') this.#metrics.called(this.#methodOf(input.message.type), this.#now() - at, true);
  }

  /** Returns the method name under which a message type is reported, such as `PeerService/Prepare` for `prepare`. */
  #methodOf(type: string): string {
    let method = this.#methods.get(type);
    if (method === undefined) {
      method = `synod.peer.v1.PeerService/${type.charAt(0).toUpperCase()}${type.slice(1)}`;
      this.#methods.set(type, method);
    }
    return method;
  }
}
