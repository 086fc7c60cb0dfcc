import { Alarm, type NodeId, type Time } from '@synod/kernel';
import type { Head } from '@synod/paxos/multi';
import type { Host } from './library-host.js';
import type { SnapshotNotice } from './notices.js';
import type { Ports } from './ports.js';

/** A server repeats its notice this often, for as long as it waits for its turn or takes its snapshot. */
const repeatMs = 3_000;
/** A server that has not repeated it for so long is taken to have stopped, and loses its place. */
const silenceMs = 10_000;

/**
 * Keeps a majority of the voters from taking snapshots at once, so that one which commits at full speed always remains.
 * They queue through notices in the log. No safety depends on it: a server that has just started does not know the queue,
 * and a server of 0.4.0 does not wait.
 */
export class SnapshotTurns {
  readonly #ports: Ports;
  readonly #host: Pick<Host, 'announce'>;
  readonly #onChange: () => void;
  /** The servers that wait or take a snapshot, in the order of the log, and when each was last heard. */
  readonly #queue = new Map<NodeId, Time>();
  readonly #alarm: Alarm;
  /** Since when this server has wanted a turn, until it gives that up. */
  #wantedSince: Time | undefined;
  #isAnnouncing = false;

  /** `onChange`: the turn may have come by the passing of time. */
  constructor(ports: Ports, host: Pick<Host, 'announce'>, onChange: () => void) {
    this.#ports = ports;
    this.#host = host;
    this.#onChange = onChange;
    this.#alarm = new Alarm(ports.clock, () => this.#repeat());
  }

  get waitedMs(): number {
    return this.#wantedSince === undefined ? 0 : this.#ports.clock.now() - this.#wantedSince;
  }

  /** Takes a place in the queue, unless this server has one. Returns whether it may begin. */
  ask({ config }: Head): boolean {
    const { clock, context } = this.#ports;
    const voters = config.members.filter(({ role }) => role === 'voter').map(({ id }) => id);
    const needsTurn = voters.length > 1 && voters.includes(context.self);
    if (!needsTurn) return true;
    if (this.#wantedSince === undefined) {
      this.#wantedSince = clock.now();
      this.#announceWish();
    }
    for (const [server, heardAt] of this.#queue) if (clock.now() - heardAt >= silenceMs) this.#queue.delete(server);
    const place = [...this.#queue.keys()].indexOf(context.self);
    // Of two voters, both are needed. They take turns all the same, because they may share a machine.
    const mostAtOnce = Math.max(1, Math.floor((voters.length - 1) / 2));
    return place >= 0 && place < mostAtOnce;
  }

  /** Gives up the turn, or the place in the queue. */
  leave(): void {
    if (this.#wantedSince === undefined) return;
    this.end();
    this.#queue.delete(this.#ports.context.self);
    this.#host.announce({ type: 'snapshot', isWanted: false }, () => {});
  }

  hear(server: NodeId, { isWanted }: SnapshotNotice): void {
    if (isWanted) this.#queue.set(server, this.#ports.clock.now());
    else this.#queue.delete(server);
  }

  end(): void {
    this.#wantedSince = undefined;
    this.#alarm.set(undefined);
  }

  #repeat(): void {
    this.#announceWish();
    this.#onChange();
  }

  /** One that finds no leader, or fails, is made up for by the next. */
  #announceWish(): void {
    this.#alarm.set(this.#ports.clock.now() + repeatMs);
    if (this.#isAnnouncing) return;
    const done = (): void => {
      this.#isAnnouncing = false;
    };
    this.#isAnnouncing = this.#host.announce({ type: 'snapshot', isWanted: true }, done) !== undefined;
  }
}
