// The contract between a run and the system that it runs.
import type { Clock, Machine, MachineDefinition, NodeId, Observer, Protocol, Random } from '@synod/kernel';
import type { Narrator } from '@synod/kernel/internal/narrator';
import type { Flight, Simulation } from '@synod/simulator';
import type { Checks } from './checks.js';
import type { Clients } from './clients.js';
import type { Faults } from './faults.js';
import type { DiskView, SetView, Timer } from './records.js';
import type { Request, Setup } from './script.js';
import type { Tasks } from './tasks.js';

/** What a run offers its system. `simulation` and `faults` exist once the system has been constructed. */
export interface Host<P extends Protocol> {
  readonly setup: Setup;
  readonly servers: readonly NodeId[];
  readonly simulation: Simulation<P>;
  readonly faults: Faults;
  readonly clients: Clients;
  readonly checks: Checks;
  readonly tasks: Tasks;
  /** Marks something that concerns the whole cluster on the diagram. */
  note(label: string): void;
}

/** One process of a server. */
export interface Process<P extends Protocol> {
  readonly definition: MachineDefinition<P>;
  readonly narrator: Pick<Narrator<P>, 'contentsOf' | 'follow'>;
  /** The timer that matters most, by the machine's own clock. A heartbeat counts only if there is no other. */
  timerOf(machine: Machine<P>): Timer | undefined;
  /** Feeds the checks. */
  readonly observer?: Observer<P>;
  /** See `ServerView.role`. */
  role?(): string;
  /** See `ServerView.unwrittenPromise`. */
  unwrittenPromise?(): string | undefined;
}

/** Connects a production machine to the page. It holds no rule of the protocol. */
export interface System<P extends Protocol> {
  readonly sets?: readonly SetView[];
  readonly accounts?: readonly string[];
  /** Called at each start of a server. */
  start(server: NodeId, random: Random, clock: Clock): Process<P>;
  /** Called once for each message, in the order of sending. */
  isHeartbeat(flight: Flight<P['message']>): boolean;
  /** Called whenever a disk may have changed. It also evaluates the checks of what is stored. */
  inspect(server: NodeId): DiskView;
  /** Begins a client's request. Throws `SynodError`, and changes nothing, if it cannot begin. */
  request(request: Request): void;
}
