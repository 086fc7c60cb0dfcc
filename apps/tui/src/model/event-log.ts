import { compareNatural, type NodeId, type ServerEvent } from '@synod/kernel';
import { Sequence } from './sequence.js';

const keptEvents = 5_000;

/** The events of all servers, merged by time. */
export interface EventLog {
  readonly events: Sequence<ServerEvent>;
  /** The newest event of each server, to detect repeats. */
  readonly newest: ReadonlyMap<NodeId, ServerEvent>;
}

export const emptyEventLog: EventLog = { events: Sequence.empty(), newest: new Map() };

/**
 * Adds an event. `missed` events were dropped just before it, because the reader was too slow. Known events are
 * ignored, because a reopened stream repeats those that the server still keeps.
 */
export function addEvent(log: EventLog, event: ServerEvent, missed: number): EventLog {
  const before = log.newest.get(event.server);
  // Sequence numbers restart with each incarnation of a server, so compare the time too.
  if (before && event.timeMs <= before.timeMs && event.sequence <= before.sequence) return log;
  let { events } = log;
  if (missed > 0) events = insert(events, gap(event, missed));
  events = insert(events, event).keepNewest(keptEvents);
  return { events, newest: new Map(log.newest).set(event.server, event) };
}

function gap({ server, timeMs, sequence }: ServerEvent, missed: number): ServerEvent {
  const message = `${missed} events from ${server} were dropped because they arrived too fast`;
  return { server, timeMs, sequence: sequence - 1, level: 'warn', kind: 'events-missing', message, fields: {} };
}

/** Searches from the end, because new events are almost in order. */
function insert(events: Sequence<ServerEvent>, event: ServerEvent): Sequence<ServerEvent> {
  let at = events.length;
  while (at > 0 && compare(events.at(at - 1)!, event) > 0) at--;
  return events.insert(at, event);
}

function compare(a: ServerEvent, b: ServerEvent): number {
  return a.timeMs - b.timeMs || compareNatural(a.server, b.server) || a.sequence - b.sequence;
}
