import { Alarm } from './alarm.js';
import { SynodError } from './errors.js';
import { GroupEncoder } from './encoding/group-encoder.js';
import { invariant } from './invariant.js';
import type { Machine, NodeId, OperationId, Outgoing, Protocol, Time, Input } from './machine.js';
import type { Clock, Failpoints, MachineDefinition, Observer, Stepped, Storage, Transport } from './ports.js';
import { NumberedMap } from './collections/numbered-map.js';
import type { PassingMap } from './collections/passing-map.js';
import { PeerDisks } from './disk/peer-disks.js';
import { fromNothing, Recovery } from './recovery.js';
import { Witness, witnessKey } from './disk/witness.js';

/** While a write takes longer than this, peers wait, milliseconds. */
const patienceMs = 500;
/** A peer that no message goes to hears of a write after this time. */
const announceMs = 100;

export interface NodeLoopOptions<P extends Protocol> {
  readonly self: NodeId;
  readonly definition: MachineDefinition<P>;
  readonly storage: Storage;
  readonly transport: Transport<P['message']>;
  readonly clock: Clock;
  readonly observer?: Observer<P>;
  readonly failpoints?: Failpoints<P>;
  /**
   * Called once if the node can not go on: its storage failed, its machine or a caller's `done` threw, or a peer
   * remembers more of its disk than the disk holds (`SynodError` `disk_cut`). Nothing is written or released after it,
   * and what was asked stays unanswered (`abandon`).
   */
  readonly onFatal: (error: Error) => void;
}

/**
 * Runs one machine. Each turn it takes in everything that has arrived, steps the machine for each input, and once more if
 * it has gathered something over them, writes what all those steps persist as *one* durable write, and then releases
 * their messages and answers in step order. While a write is under way the next turns' steps gather into the next group:
 * at most one write is in flight.
 *
 * An output that persists nothing still waits for those before it: what it says may rest on what is not durable yet.
 * Invocations that tell nobody anything yet get no write of their own: they join the group of the next other step.
 */
export class NodeLoop<P extends Protocol> {
  readonly #self: NodeId;
  readonly #machine: Machine<P>;
  readonly #encoder: GroupEncoder<P['record']>;
  readonly #storage: Storage;
  readonly #transport: Transport<P['message']>;
  readonly #clock: Clock;
  readonly #observer: Observer<P> | undefined;
  readonly #failpoints: Failpoints<P> | undefined;
  readonly #onFatal: (error: Error) => void;
  readonly #witness: Witness;
  readonly #unwritten: PassingMap<string, P['record'] | undefined>;
  readonly #waiting = new NumberedMap<(result: P['result']) => void>();
  readonly #wake: Alarm;
  /** What a peer has not heard of it can not miss. One alarm tells all that changes before it rings. */
  readonly #announcement: Alarm;
  readonly #peerDisks: PeerDisks;

  /**
   * The number of the last write of the machine, which is what peers hear. Writes that only remember peers are left out, or two
   * idle nodes would write because of one another for ever.
   */
  #number: number;
  #inputs: Input<P>[] = [];
  #group: Stepped<P>[] = [];
  /** It holds invocations alone, none of which has anything to tell yet. */
  #groupIsQuiet = true;
  #nextOperation: OperationId = 1;
  #turnScheduled = false;
  /** `wakeAt` has come. */
  #wakeDue = false;
  /** One group is being written or released; the next one gathers meanwhile. */
  #underWay = false;
  /** Since when. */
  #writingSince: Time = 0;
  /** Peers wait until it is over. */
  #held = false;
  #state: 'running' | 'stopping' | 'stopped' = 'running';
  readonly #stopped: (() => void)[] = [];

  /**
   * Recovers the machine from storage and starts it. Rejects with `SynodError`: `corrupt` if storage contradicts itself,
   * `disk_cut` if a peer has refused it before.
   */
  static async open<P extends Protocol>(options: NodeLoopOptions<P>): Promise<NodeLoop<P>> {
    const recovery = new Recovery(options);
    for await (const [key, bytes] of options.storage.scan(options.definition.live)) recovery.take(key, bytes);
    return new NodeLoop(options, recovery);
  }

  /**
   * Starts the machine from what `recovery` has taken; without it from nothing, on a storage that is new. `open` reads storage itself.
   * Throws `SynodError` `invalid_argument` if an earlier life would be forgotten.
   */
  constructor(options: NodeLoopOptions<P>, recovery = fromNothing(options)) {
    this.#self = options.self;
    this.#encoder = new GroupEncoder(options.definition.codec);
    this.#storage = options.storage;
    this.#transport = options.transport;
    this.#clock = options.clock;
    this.#observer = options.observer;
    this.#failpoints = options.failpoints;
    this.#onFatal = options.onFatal;
    this.#wake = new Alarm(this.#clock, () => {
      this.#wakeDue = true;
      this.#scheduleTurn();
    });
    this.#announcement = new Alarm(this.#clock, () => this.#transport.announce(this.#number));
    this.#number = this.#storage.lastNumber;
    this.#witness = new Witness(this.#storage.opening, this.#storage.get(witnessKey));
    if (this.#witness.cut !== undefined) throw new SynodError('disk_cut', this.#witness.cut);
    this.#unwritten = recovery.unwritten;
    this.#machine = recovery.machine();
    const [witness, machine] = [this.#witness, this.#machine];
    this.#peerDisks = new PeerDisks({ ...options, witness, machine, write: () => this.#writeMemory() });
    this.#transport.start({
      get standing() {
        const { admission } = machine;
        return admission ? { ...witness.standing, admission } : witness.standing;
      },
      greet: (peer, standing) => this.#peerDisks.greet(peer, standing),
      heard: (peer, number) => this.#peerDisks.heard(peer, number),
      refused: (reason) => this.#refused(reason),
      deliver: (from, message) => {
        if (this.#state !== 'running') return;
        this.#observer?.received?.(from, message, this.#clock.now());
        const disk = this.#peerDisks.claimOf(from);
        this.#take(disk === undefined ? { kind: 'deliver', from, message } : { kind: 'deliver', from, message, disk });
      },
      link: (peer, up) => {
        if (this.#state !== 'running') return;
        if (up) this.#announceSoon();
        this.#take({ kind: 'link', peer, up });
      },
    });
    this.#armWake();
  }

  /** How many invocations wait for their result: what admission control looks at. */
  get inFlight(): number {
    return this.#waiting.size;
  }

  /** Asks the machine; `done` gets the result once it is durable. Throws `SynodError` `unavailable` after the end. */
  invoke(command: P['command'], done: (result: P['result']) => void): void {
    if (this.#state !== 'running') throw new SynodError('unavailable', `${this.#self} is stopping`);
    const id = this.#nextOperation++;
    this.#waiting.add(id, done);
    this.#take({ kind: 'invoke', id, command });
  }

  /**
   * Takes in what has arrived, waits until it is durable and released, and stops. Nothing that arrives later is taken
   * in, or a busy network would keep the node from ever stopping; what the machine tells itself still is. Invocations
   * that wait for other nodes stay unanswered (`abandon`). Storage and transport stay open.
   */
  stop(): Promise<void> {
    if (this.#state === 'running') {
      this.#state = 'stopping';
      this.#cancelAlarms();
      if (this.#group.length > 0 && !this.#underWay) this.#scheduleTurn(); // for a group that is quiet
    }
    return new Promise((resolve) => {
      this.#stopped.push(resolve);
      this.#endIfIdle();
    });
  }

  /** Once it has ended: tells everybody who still waits that no answer will come, with a result that says so. */
  abandon(result: P['result']): void {
    invariant(this.#state === 'stopped', 'a loop that runs answers by itself');
    const waiting = this.#waiting.values();
    this.#waiting.clear();
    for (const done of waiting) done(result);
  }

  #take(input: Input<P>): void {
    this.#inputs.push(input);
    this.#scheduleTurn();
  }

  #scheduleTurn(): void {
    if (this.#turnScheduled) return;
    this.#turnScheduled = true;
    this.#clock.soon(() => this.#turn());
  }

  #turn(): void {
    this.#turnScheduled = false;
    if (this.#state === 'stopped') return;
    const inputs = this.#inputs;
    this.#inputs = [];
    // After a stall an alarm rings before what arrived meanwhile is read: it must not judge without it.
    if (this.#wakeDue) inputs.push({ kind: 'wake' });
    this.#wakeDue = false;
    const now = this.#clock.now();
    try {
      for (const input of inputs) this.#step(input, now);
      if (this.#machine.hasGathered) this.#step({ kind: 'turn' }, now);
      this.#armWake();
      this.#writeGroup();
      this.#hold(this.#underWay && now - this.#writingSince > patienceMs);
    } catch (error) {
      this.#fail(error as Error);
    }
  }

  #hold(held: boolean): void {
    if (held === this.#held) return;
    this.#held = held;
    this.#transport.hold?.(held);
  }

  #step(input: Input<P>, now: Time): void {
    const output = this.#machine.step(input, now);
    for (const put of output.persist) this.#unwritten.set(put.key, put.value);
    this.#group.push({ input, output });
    this.#groupIsQuiet &&= input.kind === 'invoke' && output.send.length + output.complete.length === 0;
    this.#observer?.stepped?.(input, output, now);
  }

  #writeGroup(): void {
    if (this.#underWay) return;
    const group = this.#group;
    if (group.length === 0) return this.#endIfIdle();
    if (this.#groupIsQuiet && this.#unwritten.size > 0 && this.#state === 'running') return;
    this.#groupIsQuiet = true;
    this.#group = [];
    this.#underWay = true;
    this.#failpoints?.reached('before-write', group);
    if (this.#unwritten.size === 0) return this.#release(group);

    const batch = this.#encoder.encode(this.#unwritten);
    this.#unwritten.clear();
    const puts = batch.length;
    const started = (this.#writingSince = this.#clock.now());
    this.#peerDisks.addTo(batch);
    this.#storage.write(batch, (error) => {
      if (this.#state === 'stopped') return;
      if (error) return this.#fail(error);
      try {
        this.#number = this.#storage.lastNumber;
        this.#announceSoon();
        this.#observer?.written?.(puts, this.#clock.now() - started);
        this.#failpoints?.reached('after-write', group);
        this.#release(group);
      } catch (failure) {
        this.#fail(failure as Error);
      }
    });
  }

  #release(group: readonly Stepped<P>[]): void {
    const outgoing: Outgoing<P['message']>[] = [];
    for (const { output } of group) {
      for (const item of output.send) {
        if (item.to === this.#self) this.#take({ kind: 'deliver', from: this.#self, message: item.message });
        else outgoing.push(item);
      }
    }
    if (outgoing.length > 0) this.#transport.send(outgoing, this.#number);
    for (const { input, output } of group) {
      for (const { id, result } of output.complete) {
        const done = this.#waiting.take(id);
        invariant(done, () => `${this.#self} answers operation ${id}, which waits for an answer`);
        done(result);
      }
      this.#observer?.released?.(output, input);
    }
    this.#failpoints?.reached('after-release', group);
    this.#underWay = false;
    this.#hold(false);
    this.#writeGroup();
  }

  #armWake(): void {
    if (this.#state === 'running') this.#wake.set(this.#machine.wakeAt);
  }

  #announceSoon(): void {
    if (this.#announcement.isSet || this.#state !== 'running') return;
    this.#announcement.set(this.#clock.now() + announceMs);
  }

  /** Writes what was heard of peers' disks, and nothing else. Returns false if another write is in flight. */
  #writeMemory(): boolean {
    if (this.#underWay) return false;
    this.#underWay = true;
    this.#writingSince = this.#clock.now();
    this.#storage.write(this.#peerDisks.addTo([]), (error) => {
      if (this.#state === 'stopped') return;
      if (error) return this.#fail(error);
      this.#underWay = false;
      this.#scheduleTurn();
    });
    return true;
  }

  /** What the disk lost was confirmed once: nothing that stands on it may be said. The next start shall know at once. */
  #refused(reason: string): void {
    if (this.#state === 'stopped') return;
    this.#witness.condemn(reason);
    this.#storage.write([{ key: witnessKey, value: this.#witness.record() }], () => {});
    this.#fail(new SynodError('disk_cut', reason));
  }

  #cancelAlarms(): void {
    this.#wake.set(undefined);
    this.#announcement.set(undefined);
    this.#peerDisks.stop();
  }

  #endIfIdle(): void {
    if (this.#state === 'running') return;
    if (this.#state === 'stopping' && (this.#turnScheduled || this.#underWay)) return;
    if (this.#state === 'stopping' && this.#witness.hasNews && this.#writeMemory()) return;
    this.#state = 'stopped';
    for (const resolve of this.#stopped.splice(0)) resolve();
  }

  #fail(error: Error): void {
    this.#state = 'stopped';
    this.#cancelAlarms();
    this.#endIfIdle();
    this.#onFatal(error);
  }
}
