import type { NodeId, Time } from '@synod/kernel';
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
}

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

export function isLostBy({ end, landedAt }: Message, time: Time): boolean {
  // One that is lost inside a paused server has still arrived.
  return end !== undefined && end.isLost && end.time === landedAt && end.time <= time;
}

export function describeMessage({ type, from, to }: Message): string {
  return `${type} from ${from} to ${to}`;
}
