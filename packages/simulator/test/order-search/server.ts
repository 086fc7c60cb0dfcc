// One server of the model: a real machine with its disk, its own clock and its clients. It does the loop's work in the simplest
// way, with one input for each turn, and each write durable at once. The same steps always lead to the same state.
import assert from 'node:assert/strict';
import { ByteWriter, Recovery } from '@synod/kernel';
import type { Input, Machine, MachineDefinition, NodeId, Protocol, Time } from '@synod/kernel';
import { seededRandom } from '@synod/simulator';
import { fingerprint } from './fingerprint.js';
import type { Action, Delivery, DiskAge, LocalStep, Model, Observe, Step } from './model.js';

/** What outlasts a server's process. */
export interface Disk {
  readonly records: ReadonlyMap<string, Uint8Array>;
  readonly starts: number;
}

/** What the rest of the world sees of a step. */
export interface Outcome<P extends Protocol, Event> {
  readonly sent: Delivery<P>[];
  readonly events: Event[];
}

/** How far a client has come. */
interface Progress {
  calls: number;
  /** The id of the call whose answer it waits for. */
  awaited: number | undefined;
}

const writer = new ByteWriter();

export class Server<P extends Protocol, Event> {
  readonly #model: Model<P, unknown, Event>;
  readonly #id: NodeId;
  readonly #peers: readonly NodeId[];
  readonly #records: Map<string, Uint8Array>;
  /** The clients of this server, by their place in the model. */
  readonly #clients = new Map<number, Progress>();
  readonly #linked = new Set<NodeId>();
  /** The messages that arrive only once, in their order, which a machine may have kept only in closures. */
  readonly #arrived = new Set<string>();
  #starts: number;
  #actionsSinceStart = 0;
  #diskAge: DiskAge = 'first';
  #hasEnded = false;
  #definition!: MachineDefinition<P>;
  #machine!: Machine<P>;
  #observe!: Observe<P, Event>;
  #now: Time = 0;
  #ownMessages: P['message'][] = [];
  #outcome: Outcome<P, Event> = { sent: [], events: [] };

  /** The server is down until its first step, which must be a `crash`. */
  constructor(model: Model<P, unknown, Event>, id: NodeId, disk: Disk) {
    this.#model = model;
    this.#id = id;
    this.#peers = model.servers.filter((server) => server !== id);
    this.#records = new Map(disk.records);
    this.#starts = disk.starts;
    for (const [client, { server }] of model.clients.entries()) {
      if (server === id) this.#clients.set(client, { calls: 0, awaited: undefined });
    }
  }

  get disk(): Disk {
    return { records: this.#records, starts: this.#starts };
  }

  get machine(): Machine<P> {
    return this.#machine;
  }

  /** All that decides how the server goes on. */
  get state(): unknown {
    const records = [...this.#records.keys()].sort().map((key) => [key, this.#records.get(key)]);
    const past = [this.#starts, this.#actionsSinceStart, this.#diskAge, this.#hasEnded, this.#arrived];
    return [this.#id, past, this.#now, records, this.#clients, this.#linked, this.#ownMessages, this.#machine];
  }

  /** The steps that are possible now, apart from deliveries. */
  get localSteps(): LocalStep[] {
    const server = this.#id;
    const steps: LocalStep[] = [];
    if (this.#diskAge === 'first' && this.#model.losingDisks?.includes(server))
      steps.push({ kind: 'new disk', server });
    if (this.#hasEnded) return steps;
    steps.push({ kind: 'crash', server });
    for (const [client, { awaited }] of this.#clients) {
      if (awaited === undefined && this.#nextCommand(client) !== undefined)
        steps.push({ kind: 'call', server, client });
    }
    if (this.#ownMessages.length > 0) steps.push({ kind: 'own message', server });
    if (this.#hasTimerWithin(this.#model.longestWaitMs)) steps.push({ kind: 'timer', server });
    for (const peer of this.#peers)
      steps.push({ kind: this.#linked.has(peer) ? 'link down' : 'link up', server, peer });
    return steps;
  }

  /** Throws if the machine does. */
  take(step: Step<P>): Outcome<P, Event> {
    this.#outcome = { sent: [], events: [] };
    if (this.#hasEnded && step.kind !== 'new disk') return this.#outcome;
    try {
      this.#begin(step);
      while (!this.#model.delaysOwnMessages && this.#ownMessages.length > 0) this.#receiveOwnMessage();
    } catch (error) {
      if (!this.#model.isEnd?.(error)) throw error;
      this.#hasEnded = true;
    }
    return this.#outcome;
  }

  /** Describes a step that is about to be taken. */
  show(step: Step<P>): string {
    const model = this.#model;
    switch (step.kind) {
      case 'delivery':
        return `${this.#id} gets ${model.showMessage(step.message)} from ${step.from}`;
      case 'own message':
        return `${this.#id} gets its own ${model.showMessage(this.#ownMessages[0])}`;
      case 'call': {
        const input = this.#nextInput(step.client);
        const what = input.kind === 'invoke' ? model.showCommand(input.command) : model.clients[step.client]!.name;
        return `${this.#id} is asked to ${what}`;
      }
      case 'timer':
        return `the timer of ${this.#id} fires`;
      case 'crash':
        return `${this.#id} crashes and restarts`;
      case 'new disk':
        return `${this.#id} restarts on an empty disk`;
      case 'link up':
        return `${this.#id} gains its link to ${step.peer}`;
      case 'link down':
        return `${this.#id} loses its link to ${step.peer}`;
    }
  }

  #begin(step: Step<P>): void {
    switch (step.kind) {
      case 'delivery':
        return this.#receive(step);
      case 'own message':
        return this.#receiveOwnMessage();
      case 'call':
        return this.#call(step.client);
      case 'timer':
        return this.#wake();
      case 'crash':
        return this.#restart();
      case 'new disk':
        return this.#loseDisk();
      case 'link up':
        return this.#link(step.peer, true);
      case 'link down':
        return this.#link(step.peer, false);
    }
  }

  #receive({ from, message }: Delivery<P>): void {
    if (this.#model.arrivesOnce?.(message)) {
      const copy = fingerprint([from, message]);
      if (this.#arrived.has(copy)) return;
      this.#arrived.add(copy);
    }
    this.#turn({ kind: 'deliver', from, message });
  }

  #loseDisk(): void {
    this.#records.clear();
    this.#hasEnded = false;
    this.#diskAge = 'empty';
    this.#restart();
    this.#diskAge = 'second';
  }

  #restart(): void {
    this.#starts++;
    this.#actionsSinceStart = 0;
    this.#now = 0;
    this.#ownMessages = [];
    this.#linked.clear();
    for (const progress of this.#clients.values()) progress.awaited = undefined;
    this.#recover();
    if (this.#model.startsLinked) for (const peer of this.#peers) this.#link(peer, true);
    if (this.#hasTimerWithin(0)) this.#wake();
  }

  #recover(): void {
    // A process draws one number again and again, so that no state hides in its generator. Random waits would add no orders,
    // because the clocks of the servers are unrelated.
    const drawn = seededRandom(this.#starts, this.#id)();
    const definition = this.#model.define(this.#id, () => drawn, this.#diskAge);
    const recovery = new Recovery({ definition, storage: this.#records, clock: { now: () => this.#now } });
    for (const key of [...this.#records.keys()].sort()) {
      if (key >= definition.live.from && key < definition.live.to) recovery.take(key, this.#records.get(key)!);
    }
    this.#definition = definition;
    this.#machine = recovery.machine();
    this.#observe = this.#model.observer(this.#id, this.#machine, this.#diskAge);
  }

  #nextCommand(client: number): P['command'] | Action<P> | undefined {
    const { calls } = this.#clients.get(client)!;
    return this.#model.clients[client]!.commands[calls];
  }

  #nextInput(client: number): Input<P> {
    const command = this.#nextCommand(client);
    // The id is unique in the whole model, and does not depend on the order of the calls.
    const id = 1 + client + this.#clients.get(client)!.calls * this.#model.clients.length;
    if (typeof command !== 'function') return { kind: 'invoke', id, command };
    return (command as Action<P>)({ machine: this.#machine, id, number: this.#actionsSinceStart + 1 });
  }

  #call(client: number): void {
    const input = this.#nextInput(client);
    const progress = this.#clients.get(client)!;
    if (typeof this.#nextCommand(client) === 'function') this.#actionsSinceStart++;
    progress.calls++;
    if (input.kind === 'invoke') progress.awaited = input.id;
    this.#turn(input);
  }

  #hasTimerWithin(ms: number): boolean {
    const { wakeAt = Infinity } = this.#machine;
    return wakeAt < Infinity && wakeAt <= this.#now + ms;
  }

  #wake(): void {
    this.#now = Math.max(this.#now, this.#machine.wakeAt!);
    this.#turn({ kind: 'wake' });
  }

  #link(peer: NodeId, up: boolean): void {
    if (up) this.#linked.add(peer);
    else this.#linked.delete(peer);
    this.#turn({ kind: 'link', peer, up });
  }

  #receiveOwnMessage(): void {
    this.#turn({ kind: 'deliver', from: this.#id, message: this.#ownMessages.shift() });
  }

  #turn(input: Input<P>): void {
    this.#step(input);
    if (this.#machine.hasGathered) this.#step({ kind: 'turn' });
  }

  #step(input: Input<P>): void {
    const output = this.#machine.step(input, this.#now);
    for (const { key, value } of output.persist) this.#store(key, value);
    for (const { to, message } of output.send) this.#send(to, message);
    for (const { id } of output.complete) this.#answer(id);
    this.#outcome.events.push(...this.#observe(input, output));
  }

  #store(key: string, record: P['record'] | undefined): void {
    if (record === undefined) {
      this.#records.delete(key);
      return;
    }
    this.#definition.codec.encode(key, record, writer);
    this.#records.set(key, writer.take());
  }

  #send(to: NodeId, message: P['message']): void {
    const delivery = { kind: 'delivery', server: to, from: this.#id, message } as const;
    if (this.#model.isLost?.(delivery)) return;
    if (to === this.#id) this.#ownMessages.push(message);
    else this.#outcome.sent.push(delivery);
  }

  #answer(id: number): void {
    const progress = [...this.#clients.values()].find(({ awaited }) => awaited === id);
    assert.ok(progress, `${this.#id} answers a call that does not wait for an answer`);
    progress.awaited = undefined;
  }
}
