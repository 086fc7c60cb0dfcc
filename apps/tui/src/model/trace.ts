import type { NodeId, TracedMessage } from '@synod/kernel';
import { Sequence } from './sequence.js';
import type { ServerState } from './server-model.js';

const keptMessages = 2_000;
const keptBackground = 1_000;
const keptChanges = 500;

/** The data of the timeline: the messages between servers, and the changes of their states. */
export interface Trace {
  /** By time. */
  readonly messages: Sequence<TracedMessage>;
  /** Background messages, by time. They are kept separately so that they do not displace the others. */
  readonly background: Sequence<TracedMessage>;
  /** By time. */
  readonly changes: Sequence<StateChange>;
  /** How many messages were dropped because the reader was too slow. */
  readonly missed: number;
}

export interface StateChange {
  /** Unix time, microseconds. */
  readonly timeUs: number;
  readonly server: NodeId;
  readonly state: ServerState;
}

export const emptyTrace: Trace = {
  messages: Sequence.empty(),
  background: Sequence.empty(),
  changes: Sequence.empty(),
  missed: 0,
};

/** Messages that belong to no round or operation. */
const backgroundTypes = new Set(['status', 'introduce', 'acquainted', 'configuration']);

export function isBackground({ type }: { readonly type: string }): boolean {
  return backgroundTypes.has(type);
}

export function addMessages(trace: Trace, added: readonly TracedMessage[], missed: number): Trace {
  let { messages, background } = trace;
  for (const message of added) {
    if (isBackground(message)) background = insert(background, message);
    else messages = insert(messages, message);
  }
  return {
    ...trace,
    messages: messages.keepNewest(keptMessages),
    background: background.keepNewest(keptBackground),
    missed: trace.missed + missed,
  };
}

export function addChange(trace: Trace, change: StateChange): Trace {
  return { ...trace, changes: insert(trace.changes, change).keepNewest(keptChanges) };
}

/** Searches from the end, because new items are almost in order. */
function insert<T extends { readonly timeUs: number }>(items: Sequence<T>, item: T): Sequence<T> {
  let at = items.length;
  while (at > 0 && items.at(at - 1)!.timeUs > item.timeUs) at--;
  return items.insert(at, item);
}
