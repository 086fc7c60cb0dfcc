import type { NodeId, TracedMessage } from '@synod/kernel';

/** One message between two servers. */
export interface Arrow {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly type: string;
  readonly subject: string;
  /** Unix time in microseconds; undefined if the sender did not trace it. */
  readonly sentUs: number | undefined;
  /** Unix time in microseconds; undefined if it has not arrived, or the receiver did not trace it. */
  readonly receivedUs: number | undefined;
  /** The receiver had just sent an untraced message, so this one may have arrived untraced too. */
  readonly isUnwatched: boolean;
  /** These three are as in `TracedMessage`. */
  readonly contents?: readonly string[] | undefined;
  readonly origin?: string | undefined;
  readonly reaction?: string | undefined;
}

/** What became of a message, as far as the trace shows. */
export type ArrowOutcome = 'arrived' | 'lost' | 'under way' | 'not seen';

/** A message that has not arrived after this long counts as lost. */
const lostAfterUs = 1_000_000;

/** Pairs what was sent with what was received, by sender, receiver, type, subject and origin, in order. Oldest first. */
export function pairMessages(messages: Iterable<TracedMessage>): Arrow[] {
  const arrows: Arrow[] = [];
  /** The indexes of the arrows of which only one end is known. */
  const open = new Map<string, number[]>();
  for (const message of messages) {
    const { timeUs, sent, from, to, type, subject, contents, origin, reaction } = message;
    const key = JSON.stringify([from, to, type, subject]);
    const waiting = open.get(key) ?? [];
    open.set(key, waiting);
    const at = waiting.findIndex((index) => isOtherEnd(message, arrows[index]!));
    if (at < 0) {
      const times = sent ? { sentUs: timeUs, receivedUs: undefined } : { sentUs: undefined, receivedUs: timeUs };
      waiting.push(arrows.length);
      arrows.push({ from, to, type, subject, ...times, isUnwatched: false, contents, origin, reaction });
      continue;
    }
    const index = waiting.splice(at, 1)[0]!;
    const arrow = arrows[index]!;
    const end = sent ? { sentUs: timeUs } : { receivedUs: timeUs, reaction };
    arrows[index] = { ...arrow, ...end, contents: contents ?? arrow.contents, origin: origin ?? arrow.origin };
  }
  return withUnwatched(arrows).sort((a, b) => beginOf(a) - beginOf(b));
}

/** The clocks of two machines differ, so a receipt may come before its send. */
function isOtherEnd({ sent, origin }: TracedMessage, arrow: Arrow): boolean {
  const lacksThisEnd = (sent ? arrow.sentUs : arrow.receivedUs) === undefined;
  // A server of release 0.4.0 names no origin.
  const mayBeSame = origin === undefined || arrow.origin === undefined || origin === arrow.origin;
  return lacksThisEnd && mayBeSame;
}

/** The messages of the registers whose subjects have the number of a request. Each node numbers its own. */
const numberedRequests = new Set(['read', 'write', 'copy']);
const numberedReplies = new Set(['value', 'ack', 'page']);

/** The subject of a message, with the node whose request it names. */
export function topicOf({ type, subject, from, to }: Arrow): string {
  if (numberedRequests.has(type)) return `${subject} of ${from}`;
  return numberedReplies.has(type) ? `${subject} of ${to}` : subject;
}

/** Marks messages to servers that were not traced yet: tracing begins a moment after a server starts to send. */
function withUnwatched(arrows: readonly Arrow[]): Arrow[] {
  const untraced = new Map<NodeId, number[]>();
  for (const { from, sentUs, receivedUs } of arrows) {
    if (sentUs !== undefined || receivedUs === undefined) continue;
    const times = untraced.get(from);
    if (times) times.push(receivedUs);
    else untraced.set(from, [receivedUs]);
  }
  return arrows.map((arrow) => {
    const { to, sentUs, receivedUs } = arrow;
    if (sentUs === undefined || receivedUs !== undefined) return arrow;
    const isUnwatched = untraced.get(to)?.some((timeUs) => timeUs <= sentUs && sentUs - timeUs < lostAfterUs) ?? false;
    return isUnwatched ? { ...arrow, isUnwatched } : arrow;
  });
}

/** The outcome of a message, given a trace up to `nowUs`. */
export function outcomeOf({ sentUs, receivedUs, isUnwatched }: Arrow, nowUs: number): ArrowOutcome {
  if (receivedUs !== undefined || sentUs === undefined) return 'arrived';
  if (isUnwatched) return 'not seen';
  return nowUs - sentUs > lostAfterUs ? 'lost' : 'under way';
}

/** The earliest known time of the message. */
export function beginOf({ sentUs, receivedUs }: Arrow): number {
  return Math.min(sentUs ?? Infinity, receivedUs ?? Infinity);
}

/** The latest known time of the message. */
export function endOf({ sentUs, receivedUs }: Arrow): number {
  return Math.max(sentUs ?? 0, receivedUs ?? 0);
}
