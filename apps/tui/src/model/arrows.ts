import type { NodeId, TracedMessage } from '@synod/kernel';
import { writeBackPrefix } from '@synod/kernel/internal/narrator';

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
  /** For an `impose` and its `ack`: the subject of the read that they belong to. */
  readonly partOf?: string;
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
    // Only the sender knows that a write is a write-back.
    const described = sent ? (contents ?? arrow.contents) : (arrow.contents ?? contents);
    arrows[index] = { ...arrow, ...end, contents: described, origin: origin ?? arrow.origin };
  }
  return withImposes(withUnwatched(arrows)).sort((a, b) => beginOf(a) - beginOf(b));
}

/** The subject of the read whose write-back this is; undefined for any other message. */
function readBehind({ type, contents }: Arrow): string | undefined {
  const first = contents?.[0];
  return type === 'write' && first?.startsWith(writeBackPrefix) ? first.slice(writeBackPrefix.length) : undefined;
}

/** Calls each write-back `impose`, and makes it and its acknowledgements part of their read. */
function withImposes(arrows: readonly Arrow[]): Arrow[] {
  const requestOf = (arrow: Arrow): string => JSON.stringify([topicOf(arrow), arrow.origin]);
  const reads = new Map<string, string>();
  for (const arrow of arrows) {
    const read = readBehind(arrow);
    if (read !== undefined) reads.set(requestOf(arrow), read);
  }
  return arrows.map((arrow) => {
    if (arrow.type !== 'write' && arrow.type !== 'ack') return arrow;
    const partOf = reads.get(requestOf(arrow));
    if (partOf === undefined) return arrow;
    return { ...arrow, type: arrow.type === 'write' ? 'impose' : 'ack', partOf };
  });
}

/** The clocks of two machines differ, so a receipt may come before its send. */
function isOtherEnd({ sent, origin }: TracedMessage, arrow: Arrow): boolean {
  const lacksThisEnd = (sent ? arrow.sentUs : arrow.receivedUs) === undefined;
  // A server of release 0.4.0 names no origin.
  const mayBeSame = origin === undefined || arrow.origin === undefined || origin === arrow.origin;
  return lacksThisEnd && mayBeSame;
}

/** The messages of the registers whose subjects have the number of a request. Each node numbers its own. */
const numberedRequests = new Set(['read', 'write', 'impose', 'copy']);
const numberedReplies = new Set(['value', 'ack', 'page']);

/** The subject of a message, with the node whose request it names. */
export function topicOf(arrow: Arrow): string {
  const { type, from, to } = arrow;
  // Its subject lists only the replaced disks, although it is also sent for a new layout.
  if (type === 'configuration') return 'the layout and the disks of the servers';
  const subject = arrow.partOf ?? arrow.subject;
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
