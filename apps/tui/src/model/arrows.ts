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
}

/** What became of a message, as far as the trace shows. */
export type ArrowOutcome = 'arrived' | 'lost' | 'under way' | 'not seen';

/** A message that has not arrived after this long counts as lost. */
const lostAfterUs = 1_000_000;

/** Pairs what was sent with what was received, by sender, receiver, type and subject, in order. Oldest first. */
export function pairMessages(messages: Iterable<TracedMessage>): Arrow[] {
  const arrows: Arrow[] = [];
  const open = new Map<string, { readonly sent: boolean; readonly indices: number[] }>();
  for (const { timeUs, sent, from, to, type, subject } of messages) {
    const key = JSON.stringify([from, to, type, subject]);
    const waiting = open.get(key);
    // The clocks of two machines differ, so a receipt may come before its send.
    if (waiting && waiting.indices.length > 0 && waiting.sent !== sent) {
      const index = waiting.indices.shift()!;
      const arrow = arrows[index]!;
      arrows[index] = { ...arrow, ...(sent ? { sentUs: timeUs } : { receivedUs: timeUs }) };
      continue;
    }
    const times = sent ? { sentUs: timeUs, receivedUs: undefined } : { sentUs: undefined, receivedUs: timeUs };
    if (waiting && waiting.sent === sent) waiting.indices.push(arrows.length);
    else open.set(key, { sent, indices: [arrows.length] });
    arrows.push({ from, to, type, subject, ...times, isUnwatched: false });
  }
  return withUnwatched(arrows).sort((a, b) => beginOf(a) - beginOf(b));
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
