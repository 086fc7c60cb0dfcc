import type { NodeId, OperationId, RecordReader, SynodError, Time } from '@synod/kernel';
import { Identity } from './identity.js';
import { Log } from './log.js';
import { memberOf, type Config } from './model.js';
import { Pauses } from './pauses.js';
import { defaultTuning, type Body, type MultiOptions, type Tuning } from './protocol.js';
import type { MultiRecord } from './records.js';
import { Roster } from './instances/roster.js';
import { Snapshots } from './snapshots.js';
import { MultiOutput, type Peer, type Step } from './step.js';

const maxFormerDisks = 1_000;

/** What the parts of one server share: its durable state, what it knows of its peers, and the current step. */
export class Context implements Step {
  readonly self: NodeId;
  readonly options: MultiOptions;
  readonly tuning: Tuning;
  readonly reader: RecordReader<MultiRecord>;
  readonly log: Log;
  readonly snapshots: Snapshots;
  readonly identity: Identity;
  /** @internal */
  readonly roles: Roster;
  /** @internal */
  readonly pauses: Pauses;
  readonly linked = new Set<NodeId>();
  /** A peer is forgotten when its link goes down. */
  readonly peers = new Map<NodeId, Peer>();
  /**
   * The disks that this process has seen leave the membership, up to the latest `maxFormerDisks`. A delayed request to
   * join must not bring one of them back.
   */
  readonly formerDisks = new Set<string>();
  now: Time;
  effects = new MultiOutput();
  /** The election timeout. */
  timeoutMs: number;
  /** A moving average of how late this server's event loop and disk let it respond. */
  delayMs = 0;

  constructor(options: MultiOptions, reader: RecordReader<MultiRecord>, now: Time) {
    this.self = options.self;
    this.options = options;
    this.tuning = { ...defaultTuning, ...options.tuning };
    this.timeoutMs = this.tuning.electionMs;
    this.reader = reader;
    this.now = now;
    this.pauses = new Pauses(this);
    this.identity = new Identity(this);
    this.log = new Log(this, this.identity.founders === '' ? [] : options.founders);
    this.snapshots = new Snapshots(this);
    this.roles = new Roster(this);
  }

  /** Sends one message to one server or to several. A relayed message gets this server as its sender. */
  send(to: NodeId | Iterable<NodeId>, body: Body): void {
    const { disk, since } = this.identity;
    const { height, ballot } = this.log.head;
    this.effects.toAll(typeof to === 'string' ? [to] : to, { ...body, sender: { disk, since, height, ballot } });
  }

  /**
   * Called when the log's membership has changed from `before`. Notes the disks that have left, and forgets their
   * progress.
   */
  membersChanged(before: Config): void {
    const { formerDisks, peers } = this;
    const { config } = this.log.head;
    for (const { id, disk } of before.members) {
      if (memberOf(config, id)?.disk !== disk) formerDisks.add(disk);
      if (formerDisks.size > maxFormerDisks) formerDisks.delete(formerDisks.values().next().value!);
    }
    // A peer's progress belongs to its disk, so it is forgotten when another disk takes over the id.
    for (const id of peers.keys()) {
      if (memberOf(config, id)?.since !== memberOf(before, id)?.since) peers.delete(id);
    }
  }

  /** Completes an operation. */
  done(id: OperationId, height = this.log.head.height): void {
    this.effects.answer(id, { type: 'done', height });
  }

  fail(id: OperationId, error: SynodError): void {
    this.effects.answer(id, { type: 'error', error });
  }

  /** Whether a server is this one, or a message or a part of one has recently arrived from it. */
  isLive(id: NodeId): boolean {
    if (id === this.self) return true;
    const { heardAt = -Infinity, arrivingAt = -Infinity } = this.peers.get(id) ?? {};
    return this.now - Math.max(heardAt, arrivingAt) < 2 * this.timeoutMs;
  }
}
