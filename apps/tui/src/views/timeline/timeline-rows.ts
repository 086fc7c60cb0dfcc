import type { NodeId } from '@synod/kernel';
import { beginOf, endOf, topicOf, type Arrow } from '../../model/arrows.js';
import type { StateChange } from '../../model/trace.js';
import { messageType } from './message-types.js';

/** One row of the diagram, time going down. */
export type TimelineRow =
  /** A heading for the rows below it. */
  | { readonly kind: 'subject'; readonly timeUs: number; readonly subject: string }
  /** Messages of one type that leave one server, or meet at one. */
  | {
      readonly kind: 'messages';
      readonly timeUs: number;
      readonly type: string;
      /** The common sender, or the common receiver of replies. */
      readonly hub: NodeId;
      readonly isReply: boolean;
      readonly arrows: readonly Arrow[];
    }
  /** The sending or the arrival of one message. */
  | { readonly kind: 'step'; readonly timeUs: number; readonly arrow: Arrow; readonly step: 'sent' | 'received' }
  | ({ readonly kind: 'state' } & StateChange);

/** Levels of detail: one row per phase, per message, or per end of a message. */
export const zooms = ['phases', 'messages', 'steps'] as const;
export type Zoom = (typeof zooms)[number];

export interface Choice {
  readonly zoom: Zoom;
  /** Selects the messages to show. */
  readonly isShown: (arrow: Arrow) => boolean;
}

/** Rows in order of time, under headings that name their subjects. */
export function timelineRows(
  arrows: readonly Arrow[],
  changes: Iterable<StateChange>,
  { zoom, isShown }: Choice,
): TimelineRow[] {
  const shown = arrows.filter(isShown);
  const messages =
    zoom === 'phases' ? group(shown) : zoom === 'messages' ? shown.map((one) => rowOf(one)) : steps(shown);
  const states = [...changes].map((change): TimelineRow => ({ kind: 'state', ...change }));
  const rows = [...messages, ...states].sort((a, b) => a.timeUs - b.timeUs);
  return withSubjects(rows);
}

type Messages = Extract<TimelineRow, { readonly kind: 'messages' }>;

function rowOf(arrow: Arrow): Messages {
  const { isReply } = messageType(arrow.type);
  const hub = isReply ? arrow.to : arrow.from;
  return { kind: 'messages', timeUs: beginOf(arrow), type: arrow.type, hub, isReply, arrows: [arrow] };
}

/** Groups the messages of each phase. A repeated message between the same two servers begins a new row. */
function group(arrows: readonly Arrow[]): TimelineRow[] {
  const rows: { row: Messages; arrows: Arrow[] }[] = [];
  const open = new Map<string, { row: Messages; arrows: Arrow[] }>();
  for (const arrow of arrows) {
    const row = rowOf(arrow);
    const key = JSON.stringify([row.type, row.hub, arrow.subject, arrow.origin]);
    const known = open.get(key);
    if (known && !known.arrows.some((other) => other.from === arrow.from && other.to === arrow.to)) {
      known.arrows.push(arrow);
      continue;
    }
    const begun = { row, arrows: [arrow] };
    rows.push(begun);
    open.set(key, begun);
  }
  return rows.map(({ row, arrows: all }) => ({ ...row, arrows: all }));
}

function steps(arrows: readonly Arrow[]): TimelineRow[] {
  return arrows.flatMap((arrow) => {
    const rows: TimelineRow[] = [];
    if (arrow.sentUs !== undefined) rows.push({ kind: 'step', timeUs: arrow.sentUs, arrow, step: 'sent' });
    if (arrow.receivedUs !== undefined) rows.push({ kind: 'step', timeUs: endOf(arrow), arrow, step: 'received' });
    return rows;
  });
}

function withSubjects(rows: readonly TimelineRow[]): TimelineRow[] {
  let previous: Arrow | undefined;
  return rows.flatMap((row): TimelineRow[] => {
    const [arrow] = arrowsIn(row);
    if (!arrow) return [row];
    const isSame = previous !== undefined && topicOf(previous) === topicOf(arrow) && previous.origin === arrow.origin;
    previous = arrow;
    return isSame ? [row] : [{ kind: 'subject', timeUs: row.timeUs, subject: topicOf(arrow) }, row];
  });
}

/** The messages that a row draws. */
export function arrowsIn(row: TimelineRow): readonly Arrow[] {
  if (row.kind === 'messages') return row.arrows;
  return row.kind === 'step' ? [row.arrow] : [];
}
