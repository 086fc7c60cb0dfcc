// What a run leaves behind for the page to show.
import type { NodeId, Time } from '@synod/kernel';
import type { Request } from './script.js';

/** A part of a message's way, at constant speed. A delay begins another. */
export interface Leg {
  readonly since: Time;
  /** How far the message had come by then, from 0 to 1. */
  readonly progress: number;
  readonly due: Time;
}

export interface Message {
  /** Messages are numbered from 1 in the order of sending, heartbeats included. */
  readonly id: number;
  readonly from: NodeId;
  readonly to: NodeId;
  /** As on the wire. A run's fingerprint depends on it. */
  readonly type: string;
  /** The page and the terminal name a message by its type, except that a read's write-back is named `impose`. */
  readonly name: string;
  /** Whether it is periodic and brings no news, which hides it until heartbeats are asked for. */
  readonly isHeartbeat: boolean;
  /** The message of which it is a duplicate. */
  readonly copyOf: number | undefined;
  readonly sentAt: Time;
  readonly legs: Leg[];
  readonly contents: () => readonly string[];
  /** When it reached the receiver's machine, or was lost on the way. */
  landedAt?: Time;
  /** When it was handled or lost. That is later than `landedAt` if the receiver was paused. */
  end?: { readonly time: Time; readonly isLost: boolean; sentence: string };
}

/** `waiting`: no answer yet. `pending`: a transfer waits for money. `unknown`: the client will never learn the outcome. */
export type Outcome = 'waiting' | 'done' | 'pending' | 'refused' | 'unknown';

/** A client's request, as it stands at one moment. */
export interface CallView {
  readonly request: string;
  readonly outcome: Outcome;
  readonly answer: string;
}

/** One thing on a disk, such as a block. */
export interface Item {
  readonly text: string;
  /** More about it, for where there is room. */
  readonly detail?: string;
  /** Takes the place of `text` in a lesson for beginners, whose columns are wide and whose blocks are small. */
  readonly beginnerText?: string;
  readonly isEmphasised?: boolean;
  /** The request that takes it back, if it is a pending transfer. */
  readonly withdrawal?: Request;
}

export interface DiskView {
  /** The items of each of the system's `fields`. */
  readonly fields: Readonly<Record<string, readonly Item[]>>;
  /** The latest lasting progress in two or three words, such as `block 2`. The diagram marks each change. */
  readonly milestone: string | undefined;
  /** In the bank, what the account of the server's name can spend. */
  readonly balance?: bigint | undefined;
  /** The name and the tag of each token that it holds, by the token's id. */
  readonly copies?: ReadonlyMap<string, { readonly name: string; readonly tag: string }>;
}

export interface ServerView {
  readonly id: NodeId;
  readonly state: 'running' | 'paused' | 'down';
  readonly isSilent: boolean;
  readonly hasLyingDisk: boolean;
  /** It has decided something that is not on its disk yet, and holds back what it will send. */
  readonly isWriting: boolean;
  /** What it is in the protocol, such as `leader`. Empty if all servers are alike. */
  readonly role: string;
  readonly disk: DiskView;
  /** The ballot that it has promised in memory, if it will not write that promise to its disk. */
  readonly unwrittenPromise: string | undefined;
  /** The requests of its clients, oldest first. */
  readonly calls: readonly CallView[];
}

/** The moment at which a server will next act by itself, unless a message changes its plan. */
export interface Timer {
  readonly purpose: 'heartbeat' | 'retry' | 'timeout' | 'election';
  readonly dueAt: Time;
}

/** A server's timer, from one moment until its next change. */
export interface TimerChange {
  readonly time: Time;
  readonly timer: Timer | undefined;
}

export interface CheckView {
  readonly name: string;
  /** How often it has been evaluated. */
  readonly count: number;
}

/** The first broken invariant, which ends a run. */
export interface Violation {
  readonly time: Time;
  readonly check: string;
  readonly server: NodeId;
  readonly what: string;
}

export interface SetView {
  readonly name: string;
  readonly live: readonly NodeId[];
  readonly state: 'ahead' | 'playing' | 'played' | 'stopped';
  readonly transfers: readonly {
    readonly id: string;
    readonly text: string;
    readonly status: string;
    readonly reason: string;
  }[];
  /** What the commands after it did, or why it stopped early. */
  readonly notes: readonly string[];
}

/** All that has a state, from one moment until the next frame. */
export interface Frame {
  readonly time: Time;
  readonly servers: readonly ServerView[];
  /** The links that are cut, as {@link linkName} gives them. */
  readonly cuts: ReadonlySet<string>;
  readonly checks: readonly CheckView[];
  readonly violation: Violation | undefined;
  /** The sets of the transaction file; empty without one. */
  readonly sets: readonly SetView[];
  /** The names of the bank's accounts. */
  readonly accounts: readonly string[];
}

/** Something other than a message that the diagram marks. */
export interface Incident {
  readonly time: Time;
  readonly kind: 'request' | 'answer' | 'fault' | 'milestone' | 'violation';
  /** Undefined if it concerns the whole cluster. */
  readonly server: NodeId | undefined;
  readonly label: string;
}

/** `S1 S3`, in whichever order the ends are given. */
export function linkName(a: NodeId, b: NodeId): string {
  return [a, b].sort().join(' ');
}

/** How far a message has come at a time, from 0 to 1. It stays where it was lost. */
export function progressOf({ legs, landedAt = Infinity }: Message, time: Time): number {
  const until = Math.min(time, landedAt);
  const { since, progress, due } = legs.findLast((leg) => leg.since <= until) ?? legs[0]!;
  if (due <= since) return progress;
  return progress + ((1 - progress) * (until - since)) / (due - since);
}
