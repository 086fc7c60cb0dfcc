// The model that the exhaustive search and the random walk share: real machines without a loop and without a timeline. The
// network is the set of all messages ever sent, and any of them may arrive next. That covers every order, loss and duplication.
// A package describes its protocol as a `Model`, and `Step` lists all that can happen to one of its servers.
import type { Input, Machine, MachineDefinition, NodeId, Output, Protocol, Random } from '@synod/kernel';

/** Sends its commands to one server, each after the one before has been answered, or lost in a crash. */
export interface Client<P extends Protocol> {
  readonly server: NodeId;
  /** An opening calls the client by this name. */
  readonly name?: string;
  readonly commands: readonly (P['command'] | Action<P>)[];
}

/** Makes a client's input only when it is due. `number` counts the actions since the server's start, from 1. */
export type Action<P extends Protocol> = (due: { machine: Machine<P>; id: number; number: number }) => Input<P>;

/** What an opening can do (see opening.ts). */
export interface Script {
  call(server: NodeId, client: string): void;
  /** Delivers the oldest such message that is in flight. */
  deliver(type: string, from: NodeId, to: NodeId): void;
  /** Delivers the messages among these servers in their order, until none is left. */
  settle(...servers: NodeId[]): void;
  loseAll(): void;
  loseDisk(server: NodeId): void;
  loseLink(server: NodeId, peer: NodeId): void;
}

/** The disk on which a server starts: its first, a new one that is still empty, or that new one at a later start. */
export type DiskAge = 'first' | 'empty' | 'second';

/** Turns what a machine has just done into the events that the guarantees are about. */
export type Observe<P extends Protocol, Event> = (input: Input<P>, output: Output<P>) => readonly Event[];

/** A protocol, its workload and its guarantees. `History` is JSON data, which holds all that the guarantees need of the past. */
export interface Model<P extends Protocol, History, Event> {
  readonly servers: readonly NodeId[];
  readonly clients: readonly Client<P>[];
  /** Clients that run before the first step, to fill the disks. Their events are not judged. */
  readonly preparation?: readonly Client<P>[];
  /** Whether a starting server gets a `link` input for each peer. Messages are delivered even without it. */
  readonly startsLinked: boolean;
  /** Whether other inputs may overtake a server's messages to itself. Otherwise these arrive within the same step. */
  readonly delaysOwnMessages: boolean;
  /** A timer that lies further ahead of its server's clock never fires. */
  readonly longestWaitMs: number;
  readonly emptyHistory: History;
  /** Whether the servers begin on empty disks, without having met. */
  readonly startsEmpty?: boolean;
  /** The servers that may lose their disk, once each. */
  readonly losingDisks?: readonly NodeId[];
  opening?(script: Script): void;
  define(server: NodeId, random: Random, disk: DiskAge): MachineDefinition<P>;
  /** Called at each start of a server. */
  observer(server: NodeId, machine: Machine<P>, disk: DiskAge): Observe<P, Event>;
  /** Returns the history with one more event, or throws if that breaks a guarantee. */
  judge(history: History, event: Event): History;
  /** Such a message never arrives. */
  isLost?(delivery: Delivery<P>): boolean;
  /** Copies of such a message are ignored. A search needs that if each copy would start new work. */
  arrivesOnce?(message: P['message']): boolean;
  /** Whether a machine may throw this error. Its server then stays down, unless it gets a new disk. */
  isEnd?(error: unknown): boolean;
  showMessage(message: P['message']): string;
  showCommand(command: P['command']): string;
}

/** A message that was sent to `server`, as the step in which it arrives. */
export interface Delivery<P extends Protocol> {
  readonly kind: 'delivery';
  readonly server: NodeId;
  readonly from: NodeId;
  readonly message: P['message'];
}

/** A step that needs no message from a peer. */
export type LocalStep = { readonly server: NodeId } & (
  | { readonly kind: 'call'; readonly client: number }
  | { readonly kind: 'own message' }
  /** The server's clock moves on to its next timer. */
  | { readonly kind: 'timer' }
  /** The server restarts from its disk. A crash within a step would be no different, because the loop releases nothing before its write. */
  | { readonly kind: 'crash' }
  /** The server restarts on an empty disk. */
  | { readonly kind: 'new disk' }
  | { readonly kind: 'link up' | 'link down'; readonly peer: NodeId }
);

export type Step<P extends Protocol> = Delivery<P> | LocalStep;

export function typeOf<P extends Protocol>(model: Model<P, unknown, unknown>, { message }: Delivery<P>): string {
  return model.showMessage(message).split(' ')[0]!;
}
