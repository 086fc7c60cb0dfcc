import type { SynodError } from '@synod/kernel';
import type { ClientCore } from '../client-core.js';
import type { Deadline } from './deadline.js';
import type { ReconnectingSession } from '../routing/reconnecting-session.js';
import type { Access, Routes } from '../routing/routes.js';
import type { ServerLink } from '../routing/server-link.js';
import type { SearchWatch } from '../token/search-watch.js';

/** An operation that can be started and cancelled. */
export interface Running {
  /** Times are those of `performance.now()`. */
  start(now: number): void;
  /** Ends the operation with `cancelled`. */
  giveUp(why: string): void;
}

/** Describes the commands of one service, registers or tokens, so that the same code can route and retry both. */
export interface CommandRouting<Command, Outcome> {
  session(link: ServerLink): ReconnectingSession<Command, Outcome>;
  /** Whether the command changes nothing. */
  isRead(command: Command): boolean;
  /** Returns a read of the register or token that the command is about. */
  asRead(command: Command): Command;
  /** Returns the key of the register that the command is about. */
  keyOf(command: Command): string;
  access(routes: Routes, command: Command): Access | undefined;
  /** Returns an error if the key or token id is invalid, so that no configuration could contain it. */
  rejection(command: Command): SynodError | undefined;
  /** Returns the error for a register or token that is not configured. */
  unknown(command: Command): SynodError;
  /** Names the command in messages, such as `the write of register "a"`. */
  describe(command: Command): string;
  /** Creates a read that asks a majority of the replicas directly. Undefined if the service has no such reads. */
  readonly readByQuorum:
    | ((call: OperationContext<Command, Outcome>, command: Command, number: number) => Running)
    | undefined;
  /** Whether a working server answers every read quickly, so that a read at a silent server can be started again. */
  readonly isBrief: boolean;
  /** For reads that are not brief: finds out whether a server is still working on one. */
  readonly watchSearch?: (link: ServerLink, command: Command, onSearching: () => void) => SearchWatch;
}

/** What the operations of one call have in common. */
export interface OperationContext<Command, Outcome> {
  readonly core: ClientCore;
  readonly traffic: CommandRouting<Command, Outcome>;
  readonly deadline: Deadline;
  /** A change is also sent again after a try whose outcome is unknown. */
  readonly retryIndefinite: boolean;
  /** Called once for each operation, when it has ended. */
  settled(number: number, result: Outcome | SynodError): void;
}
