import type { NodeId, Time } from '@synod/kernel';
import type { Stage } from '../lessons/lesson.js';
import type { Frame, Message, ServerView } from '../run/records.js';
import type { Track } from '../run/track.js';
import type { Player, PlayerState } from './player.js';

/** What the panels draw: the player's state, and what follows from it. */
export interface View extends PlayerState {
  readonly player: Player;
  readonly track: Track;
  readonly frame: Frame;
  readonly message: Message | undefined;
  /** The server that the buttons for faults apply to. */
  readonly server: NodeId;
  readonly chooseServer: (server: NodeId) => void;
  /** Undefined if the whole page is shown. */
  readonly stage: Stage | undefined;
  readonly selection: Selection | undefined;
  readonly select: (selection: Selection | undefined) => void;
}

/** What a person has clicked in a drawing. All that has nothing to do with it is faded. */
export type Selection =
  | { readonly kind: 'server'; readonly id: NodeId }
  | { readonly kind: 'message'; readonly id: number };

export interface ViewProps {
  readonly view: View;
}

/** What is wrong with a server, in a word or two for each thing. */
export function troublesOf({ state, isSilent, hasLyingDisk }: ServerView): string[] {
  const troubles: string[] = [];
  if (state !== 'running') troubles.push(state);
  if (isSilent) troubles.push('silent');
  if (hasLyingDisk) troubles.push('disk lies');
  return troubles;
}

export function isMessageFaded({ selection }: View, { id, from, to }: Message): boolean {
  if (!selection) return false;
  return selection.kind === 'message' ? selection.id !== id : selection.id !== from && selection.id !== to;
}

/** Both ends of a selected message stay clear. */
export function isServerFaded({ selection, run }: View, server: NodeId | undefined): boolean {
  if (!selection || server === undefined) return false;
  if (selection.kind === 'server') return selection.id !== server;
  const { from, to } = run.recording.message(selection.id)!;
  return server !== from && server !== to;
}

export function isLostBy({ end, landedAt }: Message, time: Time): boolean {
  // One that is lost inside a paused server has still arrived.
  return end !== undefined && end.isLost && end.time === landedAt && end.time <= time;
}

export function describeMessage({ name, from, to }: Message): string {
  return `${name} from ${from} to ${to}`;
}
