import { Alarm } from './alarm.js';
import { SynodError } from './errors.js';
import { GroupEncoder } from './encoding/group-encoder.js';
import { invariant } from './invariant.js';
import type { Machine, NodeId, OperationId, Outgoing, Protocol, Time, Input } from './machine.js';
import type {
  Clock,
  Failpoints,
  HistoryClaim,
  MachineDefinition,
  Observer,
  Stepped,
  Storage,
  StorageWrite,
  Transport,
} from './ports.js';
import { SequenceMap } from './collections/sequence-map.js';
import type { ChurnMap } from './collections/churn-map.js';
import { diskCut } from './disk/disk-refusal.js';
import { ClusterGuard } from './disk/history.js';
import { PeerDisks } from './disk/peer-disks.js';
import { fromNothing, Recovery } from './recovery.js';
import { RollbackDetector, rollbackDetectorKey } from './disk/rollback-detector.js';

/** A write that takes longer than this many milliseconds applies back pressure to the peers. */
const timeoutMs = 500;
/** The delay before a write is announced to peers that got no message with its number. */
const announceMs = 100;

/** The machine that a {@link NodeLoop} runs, and the ports that it runs on. */
export interface NodeLoopOptions<P extends Protocol> {
  /** The id of this node. */
  readonly self: NodeId;
  readonly definition: MachineDefinition<P>;
  readonly storage: Storage;
  readonly transport: Transport<P['message']>;
  readonly clock: Clock;
  readonly observer?: Observer<P>;
  readonly failpoints?: Failpoints<P>;
  /**
   * Called once if the node cannot continue: its storage failed, its machine or a `done` callback threw, or a peer
   * remembers more writes than the disk holds ({@link SynodError} `disk_cut`). Nothing is written or released
   * afterwards, and open invocations stay unanswered until {@link NodeLoop.abandon}.
   */
  readonly onFatal: (error: Error) => void;
}

/**
 * Runs one {@link Machine} on storage, a transport and a clock, and makes its effects durable before they are visible.
 *
 * In each turn the loop steps the machine for every input that has arrived, stores the records of those steps in one
 * durable write, and then releases their messages and results in step order. At most one write is in flight; later
 * steps join the next group.
 *
 * An output without records still waits for earlier ones, because it may depend on them. Invocations that have no
 * message or result yet get no write of their own and join the group of the next other step.
 *
 * @example
 * ```ts
 * import { ByteReader, Effects, MemoryNetwork, MemoryStorage, NodeLoop, systemClock } from '@synod/kernel';
 * import type { Input, MachineDefinition } from '@synod/kernel';
 *
 * type Counter = { command: number; result: number; message: never; record: number };
 * const definition: MachineDefinition<Counter> = {
 *   codec: { encode: (_, n, writer) => writer.number(n), decode: (_, bytes) => new ByteReader(bytes).number() },
 *   live: { from: 'total', to: 'total~' },
 *   recover() {
 *     let total = 0;
 *     const step = (input: Input<Counter>) => {
 *       const effects = new Effects<Counter>();
 *       if (input.kind !== 'invoke') return effects;
 *       effects.put('total', (total += input.command));
 *       effects.answer(input.id, total);
 *       return effects;
 *     };
 *     return { add: (_, stored) => void (total = stored), build: () => ({ wakeAt: undefined, step }) };
 *   },
 * };
 * const loop = await NodeLoop.open({
 *   self: 'S1',
 *   definition,
 *   storage: new MemoryStorage(),
 *   transport: new MemoryNetwork<never>().transport('S1'),
 *   clock: systemClock,
 *   onFatal: console.error,
 * });
 * loop.invoke(7, (total) => console.log(total)); // 7
 * await loop.stop();
 * ```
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
  readonly #detector: RollbackDetector;
  readonly #unwritten: ChurnMap<string, P['record'] | undefined>;
  readonly #waiting = new SequenceMap<(result: P['result']) => void>();
  readonly #wake: Alarm;
  /**
   * Batches announcements of the last durable write number. Peers can only detect the loss of writes announced to them.
   */
  readonly #announcement: Alarm;
  readonly #peerDisks: PeerDisks;
  readonly #history: ClusterGuard | undefined;
  /** The unreleased steps after which the disk still belonged to no cluster, each with the claim of its sender. */
  readonly #blankSteps = new Map<Stepped<P>, HistoryClaim | undefined>();

  /**
   * The number of the last write of the machine, which is what peers hear. Writes that only remember peers are left out, or two
   * idle nodes would write because of one another for ever.
   */
  #number: number;
  #inputs: Input<P>[] = [];
  #group: Stepped<P>[] = [];
  /** Whether the group holds only invocations that have no message or result yet. */
  #groupIsQuiet = true;
  #nextOperation: OperationId = 1;
  #turnScheduled = false;
  /** The inputs will be stepped ahead of the scheduled turn. */
  #isHurried = false;
  /** `wakeAt` has come. */
  #wakeDue = false;
  /** One group is being written or released; the next one gathers meanwhile. */
  #writeInFlight = false;
  /** When the write in flight began. */
  #writingSince: Time = 0;
  /** Whether the transport is applying back pressure. */
  #held = false;
  #state: 'running' | 'stopping' | 'stopped' = 'running';
  readonly #stopped: (() => void)[] = [];

  /**
   * Recovers the machine from storage and starts it.
   *
   * @throws {@link SynodError} `corrupt` if the stored data is damaged, or `disk_cut` or `disk_lost` if a peer has
   *   refused this disk before.
   */
  static async open<P extends Protocol>(options: NodeLoopOptions<P>): Promise<NodeLoop<P>> {
    const recovery = new Recovery(options);
    for await (const [key, bytes] of options.storage.scan(options.definition.live)) recovery.take(key, bytes);
    return new NodeLoop(options, recovery);
  }

  /**
   * Starts the machine synchronously from the records in `recovery`, or without it on new storage. Most callers use
   * {@link NodeLoop.open}.
   *
   * @throws {@link SynodError} `invalid_argument` if `recovery` is omitted although the storage was used before.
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
    this.#detector = new RollbackDetector(this.#storage.opening, this.#storage.get(rollbackDetectorKey));
    if (this.#detector.cut !== undefined) throw diskCut(this.#detector.cut);
    this.#unwritten = recovery.unwritten;
    this.#machine = recovery.machine();
    const [detector, machine] = [this.#detector, this.#machine];
    const view = machine.clusterView?.bind(machine);
    const onChange = (): void => {
      this.#peerDisks.rememberSoon();
      this.#transport.restate?.();
    };
    const onStop = (error: SynodError): void => this.#condemn(error);
    const history = (this.#history =
      view && new ClusterGuard({ ...options, detector, machine, view, onChange, onStop }));
    if (history) machine.useIdSource?.(history);
    this.#peerDisks = new PeerDisks({ ...options, detector, history, machine, write: () => this.#writeMemory() });
    this.#peerDisks.rememberSoon();
    this.#transport.start({
      history,
      get standing() {
        const { admission } = machine;
        return admission ? { ...detector.standing, admission } : detector.standing;
      },
      greet: (peer, standing) => this.#peerDisks.greet(peer, standing),
      heard: (peer, number) => this.#peerDisks.heard(peer, number),
      refused: (reason) => {
        detector.condemn(reason);
        this.#condemn(diskCut(reason));
      },
      deliver: (from, message) => {
        if (this.#state !== 'running') return;
        this.#observer?.received?.(from, message, this.#clock.now());
        const disk = this.#peerDisks.claimOf(from);
        const input: Input<P> =
          disk === undefined ? { kind: 'deliver', from, message } : { kind: 'deliver', from, message, disk };
        history?.arrived(from, input);
        this.#take(input);
      },
      link: (peer, up) => {
        if (this.#state !== 'running') return;
        if (up) this.#announceSoon();
        this.#peerDisks.link(peer, up);
        this.#take({ kind: 'link', peer, up });
      },
    });
    this.#armWake();
  }

  /** The number of invocations that are waiting for a result, for admission control. */
  get inFlight(): number {
    return this.#waiting.size;
  }

  /**
   * Submits a command to the machine.
   *
   * @param command - Passed to the machine as an `invoke` input.
   * @param done - Receives the result once the step that produced it is durable.
   * @throws {@link SynodError} `unavailable` if the loop is stopping or has stopped.
   */
  invoke(command: P['command'], done: (result: P['result']) => void): void {
    if (this.#state !== 'running') throw new SynodError('unavailable', `${this.#self} is stopping`);
    const id = this.#nextOperation++;
    this.#waiting.add(id, done);
    this.#take({ kind: 'invoke', id, command });
  }

  /**
   * Handles the inputs that have already arrived, waits until their effects are released, and stops. Later inputs are
   * ignored, except the machine's messages to itself, so a busy network cannot delay the stop.
   *
   * Invocations that wait for other nodes stay unanswered until {@link NodeLoop.abandon}. Storage and transport stay
   * open.
   */
  stop(): Promise<void> {
    if (this.#state === 'running') {
      this.#state = 'stopping';
      this.#cancelAlarms();
      if (this.#group.length > 0 && !this.#writeInFlight) this.#scheduleTurn(); // a quiet group has no write yet
    }
    return new Promise((resolve) => {
      this.#stopped.push(resolve);
      this.#endIfIdle();
    });
  }

  /** Completes every open invocation with `result`, typically an error. Call it only after the loop has stopped. */
  abandon(result: P['result']): void {
    invariant(this.#state === 'stopped', 'a loop that runs answers by itself');
    const waiting = this.#waiting.values();
    this.#waiting.clear();
    for (const done of waiting) done(result);
  }

  #take(input: Input<P>): void {
    this.#inputs.push(input);
    this.#scheduleTurn();
    this.#isHurried ||= this.#clock.hurry?.(this.#stepEarly) ?? false;
  }

  #scheduleTurn(): void {
    if (this.#turnScheduled) return;
    this.#turnScheduled = true;
    this.#clock.soon(() => this.#turn());
  }

  #turn(): void {
    this.#turnScheduled = false;
    // The wake comes last: after a stall, the machine must see what has arrived before it judges timeouts.
    if (this.#wakeDue) this.#inputs.push({ kind: 'wake' });
    this.#wakeDue = false;
    this.#stepInputs();
  }

  /** On a busy event loop, an input is answered in the turn in which it arrives. The wake still waits for all of them. */
  readonly #stepEarly = (): void => {
    this.#isHurried = false;
    this.#stepInputs();
  };

  #stepInputs(): void {
    if (this.#state === 'stopped') return;
    const inputs = this.#inputs;
    this.#inputs = [];
    const now = this.#clock.now();
    try {
      for (const input of inputs) {
        if (this.#history?.isWatching) this.#history.guard(input, (guarded) => this.#step(guarded, now));
        else this.#step(input, now);
      }
      if (this.#machine.hasGathered) this.#step({ kind: 'turn' }, now);
      this.#armWake();
      this.#writeGroup();
      this.#hold(this.#writeInFlight && now - this.#writingSince > timeoutMs);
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
    const stepped = { input, output };
    this.#group.push(stepped);
    if (this.#history?.isBlank && !this.#machine.hasHistory) this.#blankSteps.set(stepped, this.#history.sender);
    this.#groupIsQuiet &&= input.kind === 'invoke' && output.send.length + output.complete.length === 0;
    this.#observer?.stepped?.(input, output, now);
  }

  #writeGroup(): void {
    if (this.#writeInFlight) return;
    const group = this.#group;
    if (group.length === 0) return this.#endIfIdle();
    if (this.#groupIsQuiet && this.#unwritten.size > 0 && this.#state === 'running') return;
    this.#groupIsQuiet = true;
    this.#group = [];
    this.#writeInFlight = true;
    this.#failpoints?.reached('before-write', group);
    if (this.#unwritten.size === 0) return this.#release(group);

    const batch = this.#encoder.encode(this.#unwritten);
    this.#unwritten.clear();
    const puts = batch.length;
    const started = (this.#writingSince = this.#clock.now());
    this.#peerDisks.addTo(batch, true);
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
    for (const stepped of group) {
      const isOutdated = this.#blankSteps.size > 0 && this.#retractIfOutdated(stepped);
      for (const item of stepped.output.send) {
        if (item.to === this.#self) this.#take({ kind: 'deliver', from: this.#self, message: item.message });
        else if (!isOutdated) outgoing.push(item);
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
    this.#writeInFlight = false;
    this.#hold(false);
    this.#writeGroup();
  }

  /**
   * A peer judges a message by the cluster id under which it arrives, so the word of a blank disk would pass for that of
   * a member. Returns whether the step's messages to peers must be dropped, because the disk has got an id since. A
   * message that they answer is then handled again, like a duplicate, so that its sender need not wait and repeat it.
   */
  #retractIfOutdated(stepped: Stepped<P>): boolean {
    const { input, output } = stepped;
    const claim = this.#blankSteps.get(stepped);
    const wasBlank = this.#blankSteps.delete(stepped);
    if (!wasBlank || this.#history!.isBlank) return false;
    if (input.kind === 'deliver' && input.from !== this.#self && output.send.length > 0) {
      if (claim) this.#history!.arrivedAgain(input, claim);
      this.#take(input);
    }
    return true;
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
    if (this.#writeInFlight) return false;
    this.#writeInFlight = true;
    this.#writingSince = this.#clock.now();
    this.#storage.write(this.#peerDisks.addTo([], false), (error) => {
      if (this.#state === 'stopped') return;
      if (error) return this.#fail(error);
      this.#writeInFlight = false;
      this.#scheduleTurn();
    });
    return true;
  }

  /** Peers have refused this disk, so nothing more may be released. The reason is stored for the next start. */
  #condemn(error: SynodError): void {
    if (this.#state === 'stopped') return;
    const batch: StorageWrite[] = [{ key: rollbackDetectorKey, value: this.#detector.record() }];
    this.#history?.addTo(batch, false);
    this.#storage.write(batch, () => {});
    this.#fail(error);
  }

  #cancelAlarms(): void {
    this.#wake.set(undefined);
    this.#announcement.set(undefined);
    this.#peerDisks.stop();
  }

  #endIfIdle(): void {
    if (this.#state === 'running') return;
    if (this.#state === 'stopping' && (this.#turnScheduled || this.#writeInFlight)) return;
    if (this.#state === 'stopping' && this.#peerDisks.hasNews && this.#writeMemory()) return;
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
