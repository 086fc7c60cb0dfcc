import { Alarm } from '../alarm.js';
import type { Machine, NodeId, Protocol, Time } from '../machine.js';
import type { Clock, StorageWrite } from '../ports.js';
import { supersededReason } from './disk-refusal.js';
import type { DiskState } from './disk-state.js';
import type { ClusterGuard } from './history.js';
import { rollbackDetectorKey, type RollbackDetector } from './rollback-detector.js';

/** What was heard of a peer's disk gets a write of its own if no other write has included it after this time. */
const rememberMs = 100;
/** How many peers are remembered that are neither members nor linked. One may be a member that this node has yet to learn of. */
const strangersRemembered = 4;

interface PeerDisksOptions {
  readonly self: NodeId;
  readonly detector: RollbackDetector;
  readonly history: ClusterGuard | undefined;
  readonly machine: Pick<Machine<Protocol>, 'isSuperseded' | 'clusterView'>;
  readonly clock: Clock;
  /** Starts a write for what was heard. Returns false if it cannot, because another one is in flight. */
  readonly write: () => boolean;
}

/** The loop's part of the rule in docs/internals/disks.md: judges the disks of peers, and sees to it that what was heard becomes durable. */
export class PeerDisks {
  readonly #options: PeerDisksOptions;
  readonly #reminder: Alarm;
  readonly #claims = new Map<NodeId, string | undefined>();
  /** The peers whose links are up. */
  readonly #linked = new Set<NodeId>();
  /** When the oldest thing was heard that no write has included. */
  #heardAt: Time | undefined;
  #stopped = false;

  constructor(options: PeerDisksOptions) {
    this.#options = options;
    this.#reminder = new Alarm(options.clock, () => this.#remind());
  }

  /** Judges the disk of a peer that asks for a link. Returns why it is refused, in which case nothing has changed. */
  greet(peer: NodeId, standing: DiskState): string | undefined {
    const { self, detector, machine } = this.#options;
    const { admission } = standing;
    const isAdmitted = admission?.by.includes(self);
    const knownAs = admission?.peerDisks?.get(self);
    if (admission && isAdmitted && machine.isSuperseded?.(peer, admission.identity, knownAs)) {
      return supersededReason(self, peer, admission.identity);
    }
    const remembered = detector.greet(peer, standing);
    if (remembered !== undefined) return `${self} remembers ${remembered}`;
    const mayServe = isAdmitted || admission?.namedTo?.includes(self);
    this.#claims.set(peer, mayServe ? admission?.identity : undefined);
    this.#forgetStrangers();
    return undefined;
  }

  link(peer: NodeId, up: boolean): void {
    if (up) this.#linked.add(peer);
    else if (this.#linked.delete(peer)) this.#forgetStrangers();
  }

  /** Whether something is not stored yet. */
  get hasNews(): boolean {
    return this.#options.detector.hasNews || this.#options.history?.hasNews === true;
  }

  /** The identity under which a peer claimed, in its last hello, that its disk may serve with this node. */
  claimOf(peer: NodeId): string | undefined {
    return this.#claims.get(peer);
  }

  heard(peer: NodeId, number: number): void {
    this.#options.detector.heard(peer, number);
    this.rememberSoon();
  }

  /** Every write includes what was heard, so that this is durable before anything that rests on it. */
  addTo(batch: StorageWrite[], hasSteps: boolean): StorageWrite[] {
    const value = this.#options.detector.recordWith();
    if (value !== undefined) batch.push({ key: rollbackDetectorKey, value });
    this.#options.history?.addTo(batch, hasSteps);
    this.#heardAt = undefined;
    return batch;
  }

  /** Asks for no more writes. */
  stop(): void {
    this.#stopped = true;
    this.#reminder.set(undefined);
  }

  /** Sees to it that the news are written soon, if there are any. */
  rememberSoon(): void {
    const { clock } = this.#options;
    if (this.#heardAt !== undefined || !this.hasNews || this.#stopped) return;
    this.#heardAt = clock.now();
    if (!this.#reminder.isSet) this.#reminder.set(this.#heardAt + rememberMs);
  }

  #forgetStrangers(): void {
    const { detector, history, machine } = this.#options;
    const { members = [], listed = [] } = machine.clusterView?.() ?? {};
    const known = new Set([...members, ...listed, ...this.#linked]);
    const strangers = detector.peers.filter((peer) => !known.has(peer));
    for (const peer of members.length === 0 ? [] : strangers.slice(0, -strangersRemembered)) {
      detector.forget(peer);
      history?.forget(peer);
      this.#claims.delete(peer);
    }
    this.rememberSoon();
  }

  #remind(): void {
    if (this.#heardAt === undefined) return;
    const [now, due] = [this.#options.clock.now(), this.#heardAt + rememberMs];
    if (due > now) this.#reminder.set(due);
    else if (!this.#options.write()) this.#reminder.set(now + rememberMs);
  }
}
