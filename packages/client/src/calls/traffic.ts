import type { SynodError } from '@synod/kernel';
import type { ClientCore } from '../client-core.js';
import type { Deadline } from './deadline.js';
import type { ReconnectingSession } from '../routing/reconnecting-session.js';
import type { Access, Routes } from '../routing/routes.js';
import type { ServerLink } from '../routing/server-link.js';
import type { SearchWatch } from '../token/search-watch.js';

/** An operation on its way. */
export interface Running {
  /** Times are those of `performance.now()`. */
  start(now: number): void;
  /** Ends it with `cancelled`. */
  giveUp(why: string): void;
}

/** What is particular to the operations of one service. */
export interface CommandRouting<Command, Outcome> {
  session(link: ServerLink): ReconnectingSession<Command, Outcome>;
  /** It changes nothing. */
  isRead(command: Command): boolean;
  /** A read of the same. */
  asRead(command: Command): Command;
  /** The register that it is about. */
  keyOf(command: Command): string;
  access(routes: Routes, command: Command): Access | undefined;
  /** Why there can be no such register or token, whatever is configured. */
  rejection(command: Command): SynodError | undefined;
  /** The error for what is not configured. */
  unknown(command: Command): SynodError;
  /** `the write of register "a"` */
  describe(command: Command): string;
  /** A read that needs no server to ask the others; undefined: there is no such way. */
  readonly readByQuorum:
    | ((call: OperationContext<Command, Outcome>, command: Command, number: number) => Running)
    | undefined;
  /** Each of its reads is answered soon: one that is not may as well be asked anew. */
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
