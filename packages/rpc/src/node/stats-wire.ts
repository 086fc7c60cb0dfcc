import type { EventLevel, PerformanceReport, ServerEvent, TracedMessage } from '@synod/kernel';
import { textOf } from '@synod/kernel/internal/arguments';
import { required } from '../encoding/wire-checks.js';
import * as wire from '../gen/synod/node/v1/node_service.js';

/*
 * Converts the statistics and events of a server. Types that are the same on the wire only need a presence check.
 * Readers throw `SynodError` `invalid_argument`.
 */

export function writePerformance({ methods, requests, ...rest }: PerformanceReport): wire.PerformanceReport {
  return { ...rest, methods: [...methods], requests: { ...requests, recent: [...requests.recent] } };
}

export function readPerformance(from: wire.PerformanceReport | undefined): PerformanceReport {
  const { requests, writes, ...rest } = required(from, 'report');
  return { ...rest, requests: required(requests, 'report.requests'), writes: required(writes, 'report.writes') };
}

/**
 * Converts the texts of an event to strings. An event that the embedding program reports may hold any values, and one
 * that cannot be encoded would end the streams of all watchers.
 */
export function writeEvent(event: ServerEvent): wire.ServerEvent {
  const fields = Object.entries({ ...event.fields }).map(([name, value]) => [name, textOf(value)] as const);
  return {
    ...event,
    level: wireLevel[event.level] ?? wireLevel.info,
    kind: textOf(event.kind),
    message: textOf(event.message),
    fields: Object.fromEntries(fields),
  };
}

export function readEvent(event: wire.ServerEvent): ServerEvent {
  return { ...event, level: levels.find((level) => wireLevel[level] === event.level) ?? 'info' };
}

const levels = ['debug', 'info', 'warn', 'error'] as const satisfies readonly EventLevel[];
const wireLevel: Readonly<Record<EventLevel, wire.EventLevel>> = {
  debug: wire.EventLevel.DEBUG,
  info: wire.EventLevel.INFO,
  warn: wire.EventLevel.WARN,
  error: wire.EventLevel.ERROR,
};

export function writeMessage(message: TracedMessage): wire.TracedMessage {
  const { contents = [], ...rest } = message;
  return { ...rest, contents: [...contents] };
}

/** Leaves out the descriptions that the server did not give. */
export function readMessage({ contents, origin, reaction, ...rest }: wire.TracedMessage): TracedMessage {
  return {
    ...rest,
    ...(contents.length > 0 && { contents }),
    ...(origin !== undefined && { origin }),
    ...(reaction !== undefined && { reaction }),
  };
}
