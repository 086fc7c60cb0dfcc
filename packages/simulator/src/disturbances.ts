import { quorumSize, type NodeId, type Time } from '@synod/kernel';
import type { Fault } from './fault.js';
import type { TraceEvent } from './trace.js';

/** The conditions of the network that differ from the usual ones. */
interface Weather {
  readonly loss?: number;
  readonly delayMs?: unknown;
}

/** The end of a disturbance that still lasts. */
const notYet = Number.POSITIVE_INFINITY;

/**
 * Remembers when each node, each link and the network were last disturbed, so that a system can tell whether a call had a
 * cause to fail. It goes by what has happened in the simulation, and does not ask the code under test.
 */
export class Disturbances {
  /** When each node last started or resumed. A node that has never started has no entry. */
  readonly #outages = new Map<NodeId, Time>();
  /** When the process of each node last ended. */
  readonly #stops = new Map<NodeId, Time>();
  /** When the last fault of each node's clock or disk speed ends. */
  readonly #slowdowns = new Map<NodeId, Time>();
  /** When each direction was last mended. */
  readonly #cuts = new Map<string, Time>();
  /** When the network last stopped losing or delaying messages. Duplication and reordering are no cause to fail. */
  #badWeather: Time = Number.NEGATIVE_INFINITY;
  /** When the last message arrives that a slow link has delayed. */
  #congestion: Time = Number.NEGATIVE_INFINITY;

  /** Takes an event of the simulation. */
  see({ time, kind, node, peer, what }: TraceEvent): void {
    switch (kind) {
      case 'crash':
      case 'fatal':
        this.#stops.set(node, time);
        return void this.#outages.set(node, notYet);
      case 'pause':
        return void this.#outages.set(node, notYet);
      case 'start':
      case 'restart':
      case 'resume':
        return void this.#outages.set(node, time);
      case 'cut':
        return void this.#cuts.set(`${node} ${peer}`, notYet);
      case 'mend':
        return void this.#cuts.set(`${node} ${peer}`, time);
      case 'weather':
        return this.#seeWeather(what as Weather, time);
      case 'fault':
        return this.#seeFault(what as Fault, time);
      default:
        return;
    }
  }

  /** Records that a slow link delays messages until this time. Any call may depend on that link. */
  congested(until: Time): void {
    this.#congestion = Math.max(this.#congestion, until);
  }

  wasCongested(since: Time): boolean {
    return this.#congestion >= since;
  }

  /** Whether a process of the node has ended since. */
  hasStopped(node: NodeId, since: Time): boolean {
    return (this.#stops.get(node) ?? Number.NEGATIVE_INFINITY) >= since;
  }

  /** Whether the node has run at its usual speed ever since. */
  isSteady(node: NodeId, since: Time): boolean {
    const outage = this.#outages.get(node) ?? notYet;
    const slowdown = this.#slowdowns.get(node) ?? Number.NEGATIVE_INFINITY;
    return outage < since && slowdown < since;
  }

  /** Whether both nodes have been steady ever since, and all their messages have reached each other in the usual time. */
  areConnected(a: NodeId, b: NodeId, since: Time): boolean {
    if (!this.isSteady(a, since) || !this.isSteady(b, since)) return false;
    if (a === b) return true;
    const wasCut = [`${a} ${b}`, `${b} ${a}`].some((direction) => (this.#cuts.get(direction) ?? -Infinity) >= since);
    return !wasCut && this.#badWeather < since && !this.wasCongested(since);
  }

  /** Whether `node` has been connected ever since to enough of `able` to make a majority of a group of this size. */
  hasMajority(node: NodeId, able: readonly NodeId[], size: number, since: Time): boolean {
    const connected = able.filter((peer) => this.areConnected(node, peer, since));
    return connected.length >= quorumSize(size);
  }

  #seeWeather({ loss, delayMs }: Weather, time: Time): void {
    if (loss !== undefined || delayMs !== undefined) this.#badWeather = notYet;
    else if (this.#badWeather === notYet) this.#badWeather = time;
  }

  #seeFault(fault: Fault, time: Time): void {
    if (fault.kind !== 'slow-disk' && fault.kind !== 'clock-rate' && fault.kind !== 'clock-jump') return;
    const end = fault.kind === 'clock-jump' ? time : time + fault.forMs;
    this.#slowdowns.set(fault.node, Math.max(end, this.#slowdowns.get(fault.node) ?? end));
  }
}
