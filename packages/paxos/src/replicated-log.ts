import {
  ByteReader,
  ByteWriter,
  compareNatural,
  Effects,
  SynodError,
  type Input,
  type Machine,
  type MachineDefinition,
  type NodeId,
  type OperationId,
  type Output,
  type RecordCodec,
  type RecordReader,
  type Time,
} from '@synod/kernel';
import { showArgument, textOf } from '@synod/kernel/internal/arguments';
import { objectOf, readCommand, text, unionOf } from '@synod/kernel/internal/shapes';
import type { Block, Change, Entry, ValueCodec } from './block.js';
import { Consensus } from './consensus.js';
import type { PaxosMessage } from './messages.js';
import type { Application, ConsensusOptions, RoundEnd } from './options.js';
import { Replacing, type ReplaceResult } from './membership/replacing.js';
import { liveKeys, readPaxosRecord, writePaxosRecord, type PaxosRecord } from './encoding/records.js';
import { Syncs } from './log/syncs.js';

/** The commands, results, messages and stored records of a replicated log of `T`. */
export interface LogProtocol<T> {
  command:
    | { readonly type: 'append'; readonly value: T }
    /** Reads one page of committed blocks from a height on, as this server has them. */
    | { readonly type: 'read'; readonly from: number }
    /**
     * Runs a round without appending a value. Afterwards this server holds every block that was committed before the
     * call.
     */
    | { readonly type: 'sync' }
    /** Reports this server's own state, without contacting its peers. */
    | { readonly type: 'status' }
    /**
     * Gives a server another disk and address. Repeating a change that is already in effect returns the same result.
     */
    | { readonly type: 'replace'; readonly change: Change };
  result:
      /**
       * The value is committed in the block at `height`. If this server learned of it from a snapshot, the block may be a
       * lower one.
       */
      | { readonly type: 'appended'; readonly height: number; readonly sequence: number }
      | { readonly type: 'blocks'; readonly height: number; readonly blocks: readonly Block<T>[] }
      /** No block above `height` had been committed when `sync` was called. */
      | { readonly type: 'synced'; readonly height: number }
      /** `ready`: this server's disk is admitted, and has not been replaced. `linked`: peers whose links are up. */
      | {
          readonly type: 'status';
          readonly height: number;
          readonly ready: boolean;
          readonly linked: readonly NodeId[];
        }
      | ReplaceResult;
  message: PaxosMessage<T>;
  record: PaxosRecord<T>;
}

export interface ReplicatedLogOptions<T> extends Omit<ConsensusOptions<T>, 'application'> {
  /**
   * Receives the committed blocks in order, except those that a snapshot skips (see `state`). The call comes before the
   * commit is durable on this server, so a block may be repeated after a crash. Blocks that were durable before a
   * restart are not repeated: get them with `read` (the package's README shows how).
   */
  readonly onBlock?: (block: Block<T>) => void;
  /**
   * Enables snapshots: a server that is far behind then gets the application's state instead of the blocks. By default
   * it gets every block.
   */
  readonly state?: LogState;
}

/** The state machine that follows the log, as far as snapshots need it. */
export interface LogState {
  /**
   * Encodes the state after all blocks so far. Returns undefined if that state is not available, for example just after
   * a restart.
   */
  snapshot(): Uint8Array | undefined;
  /**
   * Replaces the whole state with a peer's snapshot, which includes the blocks up to `height`. `onBlock` is not called
   * for the skipped blocks.
   */
  restore(state: Uint8Array, height: number): void;
}

/** A replicated log for any state machine: what is appended on any server is committed in one order on all. */
export function replicatedLog<T>(options: ReplicatedLogOptions<T>): MachineDefinition<LogProtocol<T>> {
  return {
    codec: paxosRecordCodec(options.codec),
    live: liveKeys,
    recover(reader, now) {
      const log = new ReplicatedLog(options, reader, now);
      return { add: (key, record) => log.recover(key, record), build: () => log.recovered() };
    },
  };
}

export function paxosRecordCodec<T>(codec: ValueCodec<T>): RecordCodec<PaxosRecord<T>> {
  return {
    encode: (_key, record, writer) => writePaxosRecord(writer, record, codec),
    decode(_key, bytes) {
      const reader = new ByteReader(bytes);
      const record = readPaxosRecord(reader, codec);
      reader.done();
      return record;
    },
  };
}

/** The shape of each command. `#read` checks a height, and `#validate` a value. */
const commandShape = unionOf<LogProtocol<unknown>['command']['type']>({
  append: objectOf({}),
  read: objectOf({}),
  sync: objectOf({}),
  status: objectOf({}),
  replace: objectOf({ change: objectOf({ server: text, disk: text, address: text }) }),
});

class ReplicatedLog<T> implements Machine<LogProtocol<T>>, Application<T> {
  readonly #options: ReplicatedLogOptions<T>;
  readonly #consensus: Consensus<T>;
  readonly #replacing = new Replacing();
  /**
   * The appends that are not in the local log yet. They enter it with this server's next promise that carries the log,
   * and so share that promise's disk write.
   */
  readonly #unlogged: { readonly id: OperationId; readonly value: T }[] = [];
  /** The appends since this process started that are in the local log and wait to be committed, by sequence number. */
  readonly #waiting = new Map<number, OperationId>();
  readonly #syncs = new Syncs();
  #effects = new Effects<LogProtocol<T>>();

  constructor(options: ReplicatedLogOptions<T>, reader: RecordReader<PaxosRecord<T>>, now: Time) {
    this.#options = options;
    this.#consensus = new Consensus({ ...options, application: this }, reader, now);
  }

  recover(key: string, record: PaxosRecord<T>): void {
    this.#consensus.recover(key, record);
  }

  recovered(): this {
    this.#consensus.recovered();
    return this;
  }

  get wakeAt(): Time {
    return this.#consensus.wakeAt;
  }

  step(input: Input<LogProtocol<T>>, now: Time): Output<LogProtocol<T>> {
    const effects = (this.#effects = new Effects<LogProtocol<T>>());
    this.#consensus.begin(effects, now);
    switch (input.kind) {
      case 'invoke':
        this.#invoke(input.id, input.command, now);
        break;
      case 'deliver':
        this.#consensus.deliver(input.from, input.message, effects, now, input.unproven);
        break;
      case 'link':
        this.#consensus.link(input.peer, input.up, effects, now);
        break;
      case 'wake':
        this.#consensus.wake(effects, now);
        break;
      case 'turn': // this machine defers no work to the end of a turn
        break;
    }
    return effects;
  }

  promising(): void {
    for (const { id, value } of this.#unlogged.splice(0)) {
      this.#waiting.set(this.#consensus.append(value, this.#effects).sequence, id);
    }
  }

  apply(block: Block<T>): void {
    for (const { owner, sequence } of block.entries) {
      if (owner === this.#options.self) this.#committed(sequence, block.height);
    }
    this.#options.onBlock?.(block);
  }

  snapshot(): Uint8Array | undefined {
    return this.#options.state?.snapshot();
  }

  adopt(state: Uint8Array, own: readonly Entry<T>[], height: number): void {
    for (const { sequence } of own) this.#committed(sequence, height);
    this.#options.state?.restore(state, height);
  }

  ended(end: RoundEnd, _effects: unknown, now: Time): void {
    for (const { id, result } of this.#replacing.settled(end, this.#consensus)) this.#effects.answer(id, result);
    if (end.kind === 'replaced') return this.#fail(end.error);
    if (end.kind === 'no-quorum') this.#giveUp();
    const { height } = this.#consensus;
    for (const id of this.#syncs.settled(end)) this.#effects.answer(id, { type: 'synced', height });
    if (this.#waiting.size + this.#unlogged.length + this.#syncs.waiting > 0) {
      this.#consensus.requestRound(undefined, this.#effects, now);
    }
  }

  #committed(sequence: number, height: number): void {
    const id = this.#waiting.get(sequence);
    if (id === undefined) return;
    this.#waiting.delete(sequence);
    this.#effects.answer(id, { type: 'appended', height, sequence });
  }

  #invoke(id: OperationId, given: LogProtocol<T>['command'], now: Time): void {
    const command = readCommand(commandShape, given);
    if (command instanceof SynodError) return this.#refuse([id], command);
    switch (command.type) {
      case 'read':
        return this.#effects.answer(id, this.#read(command.from));
      case 'status': {
        const { height, ready, linked } = this.#consensus;
        return this.#effects.answer(id, { type: 'status', height, ready, linked: [...linked].sort(compareNatural) });
      }
      case 'replace': {
        const result = this.#replacing.ask(id, command.change, this.#consensus, this.#effects, now);
        if (result) this.#effects.answer(id, result);
        return;
      }
      case 'sync':
        this.#syncs.ask(id, this.#consensus.nextRequestNumber());
        break;
      case 'append': {
        const rejection = this.#validate(command.value);
        if (rejection) return this.#refuse([id], rejection);
        this.#unlogged.push({ id, value: command.value });
      }
    }
    if (!this.#consensus.disk.replaced) this.#consensus.requestRound(undefined, this.#effects, now);
  }

  #read(from: number): LogProtocol<T>['result'] {
    if (Number.isSafeInteger(from) && from >= 1) {
      return { type: 'blocks', height: this.#consensus.height, blocks: this.#consensus.blocks(from) };
    }
    return {
      type: 'error',
      error: new SynodError(
        'invalid_argument',
        `height must be a whole number of at least 1, got ${showArgument(from)}`,
      ),
    };
  }

  #validate(value: T): SynodError | undefined {
    const { messageBytes } = this.#consensus.limits;
    const { codec } = this.#options;
    let bytes: number;
    try {
      // Encode the value even if the codec knows its size. A failure in the later write to disk would stop the node.
      const writer = new ByteWriter();
      codec.write(writer, value);
      bytes = codec.size ? codec.size(value) : writer.length;
    } catch (cause) {
      const why = cause instanceof Error ? cause.message : textOf(cause);
      return new SynodError('invalid_argument', `the codec cannot encode the value: ${why}`, { cause });
    }
    if (bytes <= messageBytes) return undefined;
    return new SynodError(
      'invalid_argument',
      `value is too large: ${bytes} bytes, limit ${messageBytes} (messageBytes)`,
    );
  }

  /**
   * Fails all waiting callers, because no majority answers. An append that has not entered the local log has definitely
   * failed. One that has entered it has an unknown outcome, because a later round may still commit it.
   */
  #giveUp(): void {
    const because = (consequence: string): SynodError =>
      this.#consensus.ready
        ? new SynodError('no_quorum', `no majority answered in time; ${consequence}`)
        : new SynodError('not_ready', `${this.#options.self} has not registered with a majority of its peers yet`);
    const unlogged = this.#unlogged.splice(0).map(({ id }) => id);
    this.#refuse(unlogged, because('nothing was appended'));
    this.#refuse(this.#syncs.giveUp(), because('the local state may be stale'));
    const message = 'no majority answered in time; the entry may still be committed later';
    this.#refuse(this.#waiting.values(), new SynodError('no_quorum', message, { definite: false }));
    this.#waiting.clear();
  }

  /**
   * Fails all waiting callers, because this server's disk was replaced. Entries that are only in its local log are
   * lost.
   */
  #fail(error: SynodError): void {
    this.#refuse([...this.#unlogged.splice(0).map(({ id }) => id), ...this.#syncs.giveUp()], error);
    this.#refuse(this.#waiting.values(), error);
    this.#waiting.clear();
  }

  #refuse(ids: Iterable<OperationId>, error: SynodError): void {
    for (const id of ids) this.#effects.answer(id, { type: 'error', error });
  }
}
