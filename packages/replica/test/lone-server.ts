import type { Input, SynodError } from '@synod/kernel';
import { encoded } from '@synod/kernel/testing';
import type { Ballot } from '@synod/paxos';
import { memberOf, multiKeys, multiRecordCodec } from '@synod/paxos/multi';
import type { Batch, Block, Member, Message, MultiOptions, MultiPaxos, MultiProtocol } from '@synod/paxos/multi';
import { nodesUpTo, seededRandom } from '@synod/simulator';
import { packBatch } from '../src/encoding/commands.js';
import { ReplicaDriver } from '../src/node/driver.js';
import type { ReplicaNode } from '../src/node/replica-node.js';
import type { Settle } from '../src/ports/ports.js';
import type { StateMachine } from '../src/ports/state-machine.js';

type Type = Message['type'];
type Body = { [T in Type]: Omit<Message<T>, 'sender'> }[Type];
type Result = MultiProtocol['result'];

interface Options extends Partial<MultiOptions> {
  /** The number of founders. Default 3. */
  readonly servers?: number;
  /** If true, the other initial members have not recorded this server's disk yet. */
  readonly isNew?: boolean;
  /** The application's state machine. Without one, no block is applied. */
  readonly machine?: StateMachine<string>;
}

export const ballot = (round: number, server = 'S2'): Ballot => ({ round, server });

/** A batch of words. `word#id` is a command with an id. */
export function batch(words: string, fields: Partial<Batch> = {}): Batch {
  const commands = words.split(' ').map((each) => each.split('#'));
  const packed = packBatch(commands.map(([word, id]) => ({ data: JSON.stringify(word), id })));
  return { origin: 'S2', session: 1, sequence: 1, ...packed, ...fields };
}

/** The server S1 of a replica. The test plays all its peers, so it decides every message, and when time passes. */
export class LoneServer {
  driver!: ReplicaDriver<string, unknown>;
  /** The error that has ended the replica, if any. */
  failure: Error | undefined;
  /** While it is set, a write lasts until `completeWrite` is called. */
  hasSlowDisk = false;
  now = 0;
  #options: Options;
  #machine!: MultiPaxos;
  #sent: (Message & { to: string })[] = [];
  #lastId = 0;
  #isRunning = false;
  readonly #disk = new Map<string, Uint8Array>();
  readonly #random = seededRandom(1);
  readonly #tasks: (() => void)[] = [];
  readonly #unreleased: (() => void)[] = [];
  readonly #callers = new Map<number, (result: Result) => void>();

  constructor(options: Options = {}) {
    this.#options = options;
    this.restart();
    const { founders, disk } = this.context.identity;
    if (options.isNew || founders === '') return;
    for (const peer of founders.split(' ').slice(1)) this.receive(peer, { type: 'acquainted', founders, disk });
  }

  get replica() {
    return this.driver.node;
  }

  get context() {
    return this.#machine.context;
  }

  get head() {
    return this.context.log.head;
  }

  /** Starts again from the disk, as after a crash. */
  restart(changed: Options = {}): void {
    const { servers = 3, machine, ...log } = (this.#options = { ...this.#options, ...changed });
    const founders = nodesUpTo(servers).map((id) => ({ id, address: id }));
    this.driver = new ReplicaDriver({ fail: (error) => (this.failure = error) });
    const definition = this.driver.define({
      log: { self: 'S1', founders, random: this.#random, wallClock: () => this.now, ...log },
      machine: machine ?? { apply() {} },
      quorumTimeoutMs: Infinity,
      clock: { now: () => this.now, at: () => () => {}, soon: (task) => this.inOneTurn(task) },
      invoke: (command, done) => this.#invoke(command, done),
      report() {},
    });
    const get = (key: string) => this.#disk.get(key) && multiRecordCodec.decode(key, this.#disk.get(key)!);
    const builder = definition.recover({ get }, this.now);
    for (const key of this.#disk.keys()) if (key.startsWith(multiKeys.live.from)) builder.add(key, get(key)!);
    this.#machine = builder.build() as MultiPaxos;
    this.#sent = [];
    for (const { id } of founders.slice(1)) this.#input({ kind: 'link', peer: id, up: true });
    if (machine) this.inOneTurn(() => this.driver.serverStarted());
  }

  /** The messages of a type that the server has sent to its peers since its start. */
  sent<T extends Type>(type: T) {
    return this.#sent.filter((message) => message.type === type) as unknown as (Message<T> & { to: string })[];
  }

  /** Delivers a message. Unless `sender` says otherwise, it comes from a member's disk with the same log as this one. */
  receive(from: string, body: Body, sender: Partial<Message['sender']> = {}): void {
    const { height, ballot, config } = this.head;
    const member = memberOf(config, from);
    const usual = { disk: member?.disk || `disk-${from}`, since: member?.since ?? 0, height, ballot };
    this.#input({ kind: 'deliver', from, message: { ...body, sender: { ...usual, ...sender } } });
  }

  /** Closes the link to a peer, and opens it again. */
  reconnect(peer: string): void {
    this.#input({ kind: 'link', peer, up: false });
    this.#input({ kind: 'link', peer, up: true });
  }

  /** Gives the log a command, whose result appears in the returned object. */
  invoke(command: MultiProtocol['command']) {
    const end: { result?: Result } = {};
    this.#invoke(command, (result) => (end.result = result));
    return end;
  }

  /** Begins a call of the replica, whose end appears in the returned object. */
  begin(call: (replica: ReplicaNode<string, unknown>, settle: Settle<unknown>) => void) {
    const end: { isOver: boolean; value?: unknown; error?: SynodError } = { isOver: false };
    this.inOneTurn(() =>
      call(this.replica, {
        resolve: (value) => Object.assign(end, { isOver: true, value }),
        reject: (error) => Object.assign(end, { isOver: true, error }),
      }),
    );
    return end;
  }

  /** Lets time pass, and fires the timer once. */
  tick(ms = 100): void {
    this.now += ms;
    this.#input({ kind: 'wake' });
  }

  /** Ends the oldest write of a slow disk. */
  completeWrite(): void {
    this.inOneTurn(this.#unreleased.shift()!);
  }

  /** A block that continues the log. */
  nextBlock(fields: Partial<Block> = {}): Block {
    const { height, index, time, ballot: previous } = this.head;
    return { height: height + 1, ballot: ballot(1), previous, index, time, batches: [], members: undefined, ...fields };
  }

  /** Learns of the next committed block from S2. */
  learn(fields: Partial<Block> = {}): Block {
    const block = this.nextBlock(fields);
    this.receive('S2', { type: 'blocks', blocks: [block] });
    return block;
  }

  /** The members, with one of them changed or added. */
  membersWith(id: string, fields: Partial<Member>): Member[] {
    const { config } = this.head;
    const added: Member = { id, address: id, role: 'voter', disk: `disk-${id}`, since: 0, replaces: false };
    const old = memberOf(config, id);
    return [...config.members.filter((member) => member !== old), { ...(old ?? added), ...fields }];
  }

  /** Makes the server a follower of S2, by delivering a heartbeat. */
  follow(round = 1): void {
    this.receive('S2', { type: 'heartbeat', ballot: ballot(round), round: 1 });
  }

  /**
   * Lets the election timeout pass, and has all peers grant the pre-vote. Returns the ballot that the server prepares.
   */
  campaign(): Ballot {
    this.tick(60_000);
    const stance = { type: 'stance', at: this.now, willing: true, promised: ballot(0), leader: undefined } as const;
    for (const { id } of this.head.config.members) if (id !== 'S1') this.receive(id, stance);
    return this.sent('prepare').at(-1)!.ballot;
  }

  /** Wins an election in which all peers promise, and none has voted. Returns its ballot. */
  lead(): Ballot {
    const promise = { type: 'promise', ballot: this.campaign(), accepted: undefined } as const;
    for (const { id } of this.head.config.members) if (id !== 'S1') this.receive(id, promise);
    return promise.ballot;
  }

  /** Runs a task and all that follows from it. A leader proposes only after that. */
  inOneTurn(task: () => void): void {
    this.#tasks.push(task);
    if (this.#isRunning) return;
    this.#isRunning = true;
    try {
      while (this.#tasks.length > 0) {
        this.#tasks.shift()!();
        if (this.#tasks.length === 0 && this.#machine.hasGathered) this.#step({ kind: 'turn' });
      }
    } finally {
      this.#isRunning = false;
    }
  }

  #invoke(command: MultiProtocol['command'], done: (result: Result) => void): void {
    this.#callers.set(++this.#lastId, done);
    this.#input({ kind: 'invoke', id: this.#lastId, command });
  }

  #input(input: Input<MultiProtocol>): void {
    this.inOneTurn(() => this.#step(input));
  }

  #step(input: Input<MultiProtocol>): void {
    const output = this.#machine.step(input, this.now);
    for (const { key, value } of output.persist) {
      if (value) this.#disk.set(key, encoded(multiRecordCodec, value));
      else this.#disk.delete(key);
    }
    const release = (): void => {
      for (const { to, message } of output.send) {
        if (to === 'S1') this.#input({ kind: 'deliver', from: to, message });
        else this.#sent.push({ ...message, to });
      }
      for (const { id, result } of output.complete) this.#callers.get(id)!(result);
      this.driver.released(output, input);
    };
    const before = this.#unreleased.at(-1);
    if (this.hasSlowDisk && output.persist.length > 0) this.#unreleased.push(release);
    else if (before)
      this.#unreleased.splice(-1, 1, () => {
        before();
        release();
      });
    else release();
  }
}
