import { Alarm, type NodeId, type Time } from '@synod/kernel';
import type { Head } from '@synod/paxos/multi';
import type { SnapshotNotice } from '../encoding/notices.js';
import type { Host } from '../ports/library-host.js';
import type { Ports } from '../ports/ports.js';

/** A server repeats its notice this often, for as long as it waits for its turn or takes its snapshot. */
const repeatMs = 3_000;
/**
 * A server that has not repeated its notice for this long is assumed to have stopped, and loses its place in the queue.
 */
const silenceMs = 10_000;

interface Place {
  /**
   * The height at which the server joined the queue; the lowest goes first. Once the server has seen its own notice in
   * the log, it includes this height when it repeats the notice. So a peer that has missed the first notice computes
   * the same order.
   */
  readonly since: number;
  readonly heardAt: Time;
}

/**
 * Tries to keep a majority of the voters from taking snapshots at once, so that the other voters can keep committing at
 * full speed. The voters queue through notices in the log. No safety depends on the queue: a server that has just
 * started does not know the queue, and a server of 0.4.0 does not wait. Snapshots caused by `snapshotEvery` or
 * `takeSnapshot` do not wait either.
 */
export class SnapshotTurns {
  readonly #ports: Ports;
  readonly #host: Pick<Host, 'announce'>;
  readonly #onChange: () => void;
  /** The servers that wait or take a snapshot. */
  readonly #queue = new Map<NodeId, Place>();
  readonly #alarm: Alarm;
  /** When this server began to wait for its turn. Undefined while it neither waits for a turn nor has one. */
  #wantedSince: Time | undefined;
  #isAnnouncing = false;

  /** `onChange` is called periodically during the wait, because this server's turn can also come through a timeout. */
  constructor(ports: Ports, host: Pick<Host, 'announce'>, onChange: () => void) {
    this.#ports = ports;
    this.#host = host;
    this.#onChange = onChange;
    this.#alarm = new Alarm(ports.clock, () => this.#repeat());
  }

  /**
   * Returns whether this server may begin its snapshot. If it is one of several voters, it joins the queue first. For
   * each `patienceMs` that it has waited, it ignores one server ahead of it. So the servers behind a hanging snapshot
   * still go one by one.
   */
  ask({ config }: Head, patienceMs: number): boolean {
    const { clock, context } = this.#ports;
    const voters = config.members.filter(({ role }) => role === 'voter').map(({ id }) => id);
    const needsTurn = voters.length > 1 && voters.includes(context.self);
    if (!needsTurn) return true;
    if (this.#wantedSince === undefined) {
      this.#wantedSince = clock.now();
      this.#announceWish();
    }
    // A minority may take snapshots at once, but at least one voter. With two voters, every snapshot slows the commits.
    // Two voters take turns anyway, because they may share a machine.
    const mostAtOnce = Math.max(1, Math.floor((voters.length - 1) / 2));
    const passed = Math.floor((clock.now() - this.#wantedSince) / patienceMs);
    const ahead = this.#countAhead() ?? voters.length - 1;
    return ahead - passed < mostAtOnce;
  }

  /** Gives up the turn, or the place in the queue. */
  leave(): void {
    if (this.#wantedSince === undefined) return;
    this.end();
    this.#queue.delete(this.#ports.context.self);
    this.#host.announce({ type: 'snapshot', isWanted: false }, () => {});
  }

  hear(server: NodeId, notice: SnapshotNotice, height: number): void {
    if (!notice.isWanted) {
      this.#queue.delete(server);
      return;
    }
    const since = notice.since ?? this.#placeOf(server)?.since ?? height;
    this.#queue.set(server, { since, heardAt: this.#ports.clock.now() });
  }

  end(): void {
    this.#wantedSince = undefined;
    this.#alarm.set(undefined);
  }

  #placeOf(server: NodeId): Place | undefined {
    const place = this.#queue.get(server);
    const isSilent = place !== undefined && this.#ports.clock.now() - place.heardAt >= silenceMs;
    return isSilent ? undefined : place;
  }

  /** The number of servers ahead of this one in the queue. Undefined while this server is not in the queue. */
  #countAhead(): number | undefined {
    const { self } = this.#ports.context;
    const own = this.#placeOf(self);
    if (!own) return undefined;
    const isAhead = (server: NodeId): boolean => {
      const since = this.#placeOf(server)?.since ?? Infinity;
      return since === own.since ? server < self : since < own.since;
    };
    return [...this.#queue.keys()].filter(isAhead).length;
  }

  #repeat(): void {
    this.#announceWish();
    this.#onChange();
  }

  /** Appends a notice that this server wants a turn. Failures are ignored, because it is repeated every `repeatMs`. */
  #announceWish(): void {
    this.#alarm.set(this.#ports.clock.now() + repeatMs);
    if (this.#isAnnouncing) return;
    const done = (): void => {
      this.#isAnnouncing = false;
    };
    const since = this.#placeOf(this.#ports.context.self)?.since;
    this.#isAnnouncing = this.#host.announce({ type: 'snapshot', isWanted: true, since }, done) !== undefined;
  }
}
