import { compareNatural, type EventLevel, type NodeId, type ServerEvent } from '@synod/kernel';
import { join, span, type Line, type Style } from '../layout/line.js';
import { clock } from '../layout/text.js';
import { fit, padEnd } from '../layout/width.js';
import { latest } from '../model/latest.js';
import type { Sequence } from '../model/sequence.js';

export const levels = ['debug', 'info', 'warn', 'error'] as const satisfies readonly EventLevel[];

const levelSigns: Readonly<Record<EventLevel, { readonly sign: string; readonly style: Style | undefined }>> = {
  debug: { sign: '   debug', style: 'quiet' },
  info: { sign: '   info ', style: undefined },
  warn: { sign: '!  warn ', style: 'warn' },
  error: { sign: '!! error', style: 'bad' },
};

/** The admin calls by which the menu and the player of a file set links, silences and layouts. The views show their effects. */
const routineMethods = new Set([
  'AdminService/SetLinks',
  'AdminService/Silence',
  'AdminService/Unsilence',
  'RegisterService/ChangeLayout',
]);

/** Whether an event is the audit record of such a call. These are shown only with all levels. */
export function isRoutineCall({ kind, fields }: ServerEvent): boolean {
  return kind === 'admin-call' && routineMethods.has(fields['method'] ?? '');
}

/** Reports of different servers are one event if they are worded alike, and at most this far apart. */
const alikeMs = 5000;

/** The first report of each event, in the order of time, with all the servers that have made it. */
export const reportersIn = latest((events: Sequence<ServerEvent>): ReadonlyMap<ServerEvent, readonly NodeId[]> => {
  const reporters = new Map<ServerEvent, NodeId[]>();
  const firstReports = new Map<string, ServerEvent>();
  for (const event of events) {
    const wording = `${event.level} ${event.kind} ${event.message}`;
    const first = firstReports.get(wording);
    const servers = first && event.timeMs - first.timeMs <= alikeMs ? reporters.get(first) : undefined;
    if (servers && !servers.includes(event.server)) {
      servers.push(event.server);
    } else {
      firstReports.set(wording, event);
      reporters.set(event, [event.server]);
    }
  }
  return reporters;
});

/** One event, cut to `columns`. If several servers have reported it, their names follow the message. */
export function eventLine(
  { timeMs, level, kind, message }: ServerEvent,
  servers: readonly NodeId[],
  columns: number,
): Line {
  const [first = '', ...others] = servers.toSorted(compareNatural);
  const { sign, style } = levelSigns[level];
  const kindWidth = columns >= 110 ? 20 : 0;
  return fit(
    join(
      span(` ${clock(timeMs)}`, 'quiet'),
      ' ',
      padEnd(others.length === 0 ? first : `${first}+${others.length}`, 4),
      span(` ${sign} `, style),
      kindWidth > 0 ? span(`${padEnd(kind, kindWidth)} `, 'quiet') : '',
      span(message, style),
      others.length === 0 ? '' : span(`  (${[first, ...others].join(' ')})`, 'quiet'),
    ),
    columns,
  );
}
