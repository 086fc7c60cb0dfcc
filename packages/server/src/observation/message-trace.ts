import type { Input, NodeId, Output, TracedMessage } from '@synod/kernel';
import type { Narrator } from '@synod/kernel/internal/narrator';
import type { ServedProtocol } from '../served-protocol.js';
import { Listeners } from './listeners.js';

/**
 * The length, in UTF-16 units, at which a line of a message's description is cut off, because keys and names can be
 * very long.
 */
const longestLine = 400;

/** The application's functions for describing its peer messages in a trace. */
interface Describer<P extends ServedProtocol> {
  subjectOf(message: P['message']): string;
  readonly narrator?: Narrator<P>;
}

/** Reports the messages to and from peers to its listeners. Costs almost nothing while there are none. */
export class MessageTrace<P extends ServedProtocol> {
  readonly listeners = new Listeners<TracedMessage>();
  readonly #self: NodeId;
  readonly #describer: Describer<P>;
  readonly #audible: (message: P['message']) => P['message'] | undefined;
  /**
   * The arrival time of each message, kept until it is reported with the output of its step. Undefined while nobody
   * listens.
   */
  #arrivals: WeakMap<P['message'], number> | undefined;

  /**
   * `audible` returns the part of a message that is really sent while the admin service has silenced the server or a
   * register.
   */
  constructor(self: NodeId, describer: Describer<P>, audible: (message: P['message']) => P['message'] | undefined) {
    this.#self = self;
    this.#describer = describer;
    this.#audible = audible;
  }

  /**
   * Records when a message has arrived. It is reported only in `released`, so that the reaction in the report is
   * already durable.
   */
  received(message: P['message']): void {
    this.#followListeners();
    this.#arrivals?.set(message, nowUs());
  }

  released(input: Input<P>, output: Output<P>): void {
    this.#followListeners();
    if (!this.#arrivals) return;
    const reaction = this.#describer.narrator?.follow(input, output);
    if (input.kind === 'deliver') this.#reportReceipt(input.from, input.message, output, reaction);
    // A server's message to itself is not reported, so its effect is added to the messages that it causes.
    const isOwn = input.kind === 'deliver' && input.from === this.#self;
    const cause = isOwn && reaction !== undefined ? [`On its own ${input.message.type}, ${reaction}`] : [];
    for (const { to, message } of output.send) {
      if (to === this.#self) continue;
      const described = this.#describe(message);
      const contents = described.contents?.concat(cause);
      this.listeners.notify({ timeUs: nowUs(), sent: true, from: this.#self, to, ...described, contents });
    }
  }

  #followListeners(): void {
    const isWatched = !this.listeners.isEmpty;
    if (isWatched === (this.#arrivals !== undefined)) return;
    this.#arrivals = isWatched ? new WeakMap() : undefined;
    this.#describer.narrator?.watch(isWatched);
  }

  #reportReceipt(from: NodeId, message: P['message'], { send }: Output<P>, sentence: string | undefined): void {
    const timeUs = this.#arrivals?.get(message);
    if (timeUs === undefined || from === this.#self) return;
    const answers = send.filter(({ to }) => to === from);
    const isWithheld = answers.length > 0 && answers.every((answer) => this.#audible(answer.message) === undefined);
    const reaction = isWithheld ? sentence?.replace(/\.$/, '; but it is silent, so nothing was sent.') : sentence;
    const receipt = { timeUs, sent: false, from, to: this.#self, ...this.#describe(message) };
    this.listeners.notify({ ...receipt, reaction });
  }

  #describe(message: P['message']): Pick<TracedMessage, 'type' | 'subject' | 'contents' | 'origin'> {
    const { narrator } = this.#describer;
    return {
      type: message.type,
      subject: this.#describer.subjectOf(message),
      contents: narrator?.contentsOf(message).map(shortened),
      origin: narrator?.originOf?.(message),
    };
  }
}

/**
 * Returns the Unix time in microseconds, from the process's start time and the monotonic clock. `Date.now` has only
 * milliseconds.
 */
function nowUs(): number {
  return Math.round((performance.timeOrigin + performance.now()) * 1000);
}

function shortened(line: string): string {
  return line.length > longestLine ? `${line.slice(0, longestLine)}…` : line;
}
