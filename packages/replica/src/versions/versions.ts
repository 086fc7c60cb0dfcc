// Follows which `version` of the application is active, and switches to this server's own.
//
// A server applies each command with the code of the version that the command names, if it has that code. So servers of
// two versions keep the same state for as long as no command names the newer one, and a new server holds back the
// commands that need its own version. The leader ends that wait with a *switch*, a notice in the log that activates the
// new version, once no member that it is linked to lacks that version.
import { Alarm, type NodeId, type Time } from '@synod/kernel';
import { isMajority } from '@synod/paxos/multi';
import type { Progress } from '@synod/server/embed';
import type { SwitchNotice } from '../encoding/notices.js';
import type { VersionHistory } from '../encoding/saved-library-state.js';
import { tagOf, type VersionTag } from '../encoding/version-tag.js';
import type { Host } from '../ports/library-host.js';
import type { Ports } from '../ports/ports.js';
import type { StateMachine } from '../ports/state-machine.js';

/**
 * While its own version needs a switch, a server checks at this interval whether it leads and may propose that switch.
 */
const pollMs = 100;
/**
 * How long the leader waits for members without a link before it switches versions without them. Links take a moment to
 * come up after a start or an election.
 */
const absentMs = 1_000;
/** The most versions that `history.past` keeps. A late command of a version in that list does not reactivate it. */
const maxPast = 16;

/** Whether the process of a linked peer can run a version. */
export type PeerVersions = (peer: NodeId, version: VersionTag) => boolean;

/** See `Progress.versions`. */
export type VersionOverview = NonNullable<Progress['versions']>;

type Versioned = Pick<StateMachine<never>, 'version'>;

export interface VersionedMachine extends Versioned {
  readonly earlierVersions?: readonly Versioned[] | undefined;
}

/** Tracks the active version (`history.inForce`), and the versions that this server can run. */
export class Versions {
  history: VersionHistory;
  readonly own: VersionTag;
  readonly #ports: Ports;
  readonly #machine: VersionedMachine;
  readonly #host: Host;
  readonly #peerHas: PeerVersions;
  /** The versions in the option `earlierVersions`, oldest first. */
  readonly #earlier: readonly VersionTag[];
  readonly #alarm: Alarm;
  /** Since when `#poll` has found `#maySwitch` true. The wait of `absentMs` counts from this time. */
  #readySince: Time | undefined;
  #stopSwitch: (() => void) | undefined;
  #hasLoggedWait = false;

  constructor(ports: Ports, machine: VersionedMachine, host: Host, peerHas?: PeerVersions, history?: VersionHistory) {
    this.history = history ?? { past: [] };
    this.own = tagOf(machine.version);
    this.#ports = ports;
    this.#machine = machine;
    this.#host = host;
    this.#peerHas = peerHas ?? (() => true);
    const earlier = machine.earlierVersions?.map(({ version }) => tagOf(version)) ?? [];
    this.#earlier = earlier.filter((version) => version !== this.own);
    this.#alarm = new Alarm(ports.clock, () => this.#poll());
  }

  /** This server's `version` as it was given in the options, so a number stays a number. */
  get ownShown(): string | number | undefined {
    return this.#machine.version;
  }

  /**
   * The active version as it was given in the options, so a number stays a number. Undefined if the active code has no
   * `version`, or if no version is active yet.
   */
  get shown(): string | number | undefined {
    const { inForce } = this.history;
    if (inForce === undefined || inForce === null) return undefined;
    const given = [this.#machine, ...(this.#machine.earlierVersions ?? [])];
    return given.find(({ version }) => tagOf(version) === inForce)?.version ?? inForce;
  }

  /** Whether commands of this server's own version must wait, because older servers may be running. */
  get isWaiting(): boolean {
    const { inForce } = this.history;
    if (inForce === this.own || this.#earlier.length === 0) return false;
    if (inForce === undefined || !this.#host.hasLatestLog) return true;
    // Wait only if the active version is one of `earlierVersions`. Otherwise this server has no links to servers of the
    // active version, so there is nobody to wait for.
    return this.#earlier.includes(inForce);
  }

  /**
   * The version that every running member is assumed to have. This server tags its snapshots with it, and its notices
   * in the log other than a switch.
   */
  get common(): VersionTag {
    if (!this.isWaiting) return this.own;
    const { inForce } = this.history;
    return inForce === undefined ? this.#earlier.at(-1)! : inForce;
  }

  /**
   * The versions that this server offers its peers; a link needs one in common. The first is the active version if
   * there is one and this server has its code, and otherwise this server's own.
   */
  get runnable(): VersionTag[] {
    const { inForce } = this.history;
    if (inForce === this.own) return [this.own];
    const place = inForce === undefined ? -1 : this.#earlier.indexOf(inForce);
    if (place < 0) return [this.own, ...this.#earlier];
    return [...this.#earlier.slice(place), this.own];
  }

  /**
   * Returns the version under which a command with this `sufficientVersion` can be sent while this server's own version
   * is not active yet. Undefined if the command must wait.
   */
  satisfying(sufficient: VersionTag): VersionTag | undefined {
    const { inForce } = this.history;
    // Until this server has caught up, the version that it takes for active may be one that its peers no longer have.
    if (!this.#host.hasLatestLog) return undefined;
    const place = this.#earlier.indexOf(sufficient);
    if (place < 0) return this.#wasDropped(sufficient) ? this.common : undefined;
    if (inForce === undefined) return this.common;
    return this.#earlier.indexOf(inForce) >= place ? inForce : undefined;
  }

  /**
   * Whether a version that `earlierVersions` does not list is older than the one that all servers run. An unlisted
   * version could also be a newer one that this cluster has skipped. So this needs proof: the order of the versions if
   * they are rising integers, and otherwise the list of past versions from the log.
   */
  #wasDropped(version: VersionTag): boolean {
    if (version === this.own) return false;
    // Code without a version comes before any with one.
    if (version === null) return true;
    const common = Number(this.common ?? NaN);
    const areNumbered = Number.isInteger(Number(version)) && Number.isInteger(common) && common < Number(this.own);
    return areNumbered ? Number(version) < common : this.history.past.includes(version);
  }

  /** A message that explains why this server's own version is not active yet. */
  get problem(): string {
    return `${this.#ports.context.self} waits for version ${show(this.own)} to become active: ${this.#obstacle}`;
  }

  /** The own and the active version, as shown to operators. Undefined if the options name no version at all. */
  get overview(): VersionOverview | undefined {
    const { inForce } = this.history;
    if (this.own === null && this.#earlier.length === 0) return undefined;
    const isAwaited = this.isWaiting && this.#host.hasLatestLog;
    return {
      own: show(this.own),
      active: inForce === undefined ? undefined : show(inForce),
      wait: isAwaited ? this.problem : undefined,
    };
  }

  get #obstacle(): string {
    const lacking = this.#lacking;
    if (lacking.length > 0) return `it is missing on ${lacking.join(', ')}`;
    const { members } = this.#ports.context.log.head.config;
    const reachesMajority = isMajority(members, (id) => this.#isLinked(id));
    const unlinked = members.map(({ id }) => id).filter((id) => !this.#isLinked(id));
    if (!reachesMajority || unlinked.length === 0) return 'a majority of the voters must run it';
    // A member that this server does not reach may still be linked to the leader, and hold up the switch there.
    return `it may be missing on ${unlinked.join(', ')}, which this server does not reach`;
  }

  /**
   * Called for each batch of commands. A version that `history.past` does not list becomes active with its first
   * command, because releases up to 0.4.0 log no explicit switch.
   */
  seeCommands(version: VersionTag): void {
    const { inForce, past } = this.history;
    if (version !== inForce && !past.includes(version)) this.#switchTo(version, []);
  }

  seeSwitch({ from, earlier }: SwitchNotice, version: VersionTag): void {
    if (from === this.history.inForce) this.#switchTo(version, earlier);
  }

  goLive(): void {
    if (!this.#needsSwitch) return;
    this.#host.catchUp();
    this.#poll();
  }

  /** Checks again whether a switch is needed. Called when the active version changes, or the server has caught up. */
  review(): void {
    if (!this.#host.isLive || !this.#needsSwitch) return;
    this.#host.catchUp();
    this.#alarm.set(this.#ports.clock.now());
  }

  end(): void {
    this.#alarm.set(undefined);
  }

  #switchTo(version: VersionTag, earlier: readonly VersionTag[]): void {
    const { inForce, past } = this.history;
    const all = new Set([...past, ...earlier]);
    if (inForce !== undefined) all.add(inForce);
    all.delete(version);
    this.history = { inForce: version, past: [...all].slice(-maxPast) };
    const isNews = this.#host.isLive && (inForce !== undefined || earlier.length > 0);
    if (!isNews) return;
    const height = String(this.#host.height);
    const message = `version ${show(version)} is active from block ${height}`;
    this.#ports.report('info', 'version-changed', message, { version: show(version), height });
  }

  #poll(): void {
    const now = this.#ports.clock.now();
    if (!this.#needsSwitch) return;
    this.#alarm.set(now + pollMs);
    if (!this.#host.hasLatestLog) return;
    if (!this.#hasLoggedWait && this.#lacking.length > 0) {
      this.#hasLoggedWait = true;
      this.#ports.report('info', 'version-waiting', this.problem);
    }
    if (!this.#maySwitch) {
      this.#readySince = undefined;
      this.#stopSwitch?.();
      return;
    }
    this.#readySince ??= now;
    const { members } = this.#ports.context.log.head.config;
    const isComplete = members.every(({ id }) => this.#isLinked(id));
    if (isComplete || now - this.#readySince >= absentMs) this.#proposeSwitch();
  }

  #proposeSwitch(): void {
    if (this.#stopSwitch || !this.#host.isAtHead) return;
    const notice = { type: 'switch', from: this.history.inForce, earlier: this.#earlier } as const;
    this.#stopSwitch = this.#host.announce(notice, () => (this.#stopSwitch = undefined), this.own);
  }

  /**
   * Whether a switch in the log is needed to activate this server's version. None is needed if no version is active yet
   * and there are no `earlierVersions`, because the first command then activates it.
   */
  get #needsSwitch(): boolean {
    const { inForce } = this.history;
    return inForce === undefined ? this.#earlier.length > 0 : inForce !== this.own;
  }

  /**
   * Whether this server may propose the switch: it leads, reaches a majority, and no linked member lacks its version.
   * Only the leader decides, because every member keeps a link to it.
   */
  get #maySwitch(): boolean {
    const { members } = this.#ports.context.log.head.config;
    if (!this.#ports.isLeader() || this.#lacking.length > 0) return false;
    return isMajority(members, (id) => this.#isLinked(id));
  }

  /** The linked members that cannot run this server's version. */
  get #lacking(): NodeId[] {
    const { self, linked, log } = this.#ports.context;
    const peers = log.head.config.members.map(({ id }) => id).filter((id) => id !== self && linked.has(id));
    return peers.filter((id) => !this.#peerHas(id, this.own));
  }

  #isLinked(id: NodeId): boolean {
    const { self, linked } = this.#ports.context;
    return id === self || linked.has(id);
  }
}

function show(version: VersionTag): string {
  return version ?? 'none';
}
