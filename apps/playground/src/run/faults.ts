import type { NodeId } from '@synod/kernel';
import type { SimulationControls } from '@synod/simulator';
import { linkName, type ServerView } from './records.js';
import { refusal, type Fault } from './script.js';

interface Surroundings {
  readonly note: (server: NodeId | undefined, label: string) => void;
  /** Called when a server has crashed, and its disk has lost what it will lose. */
  readonly onDown: (server: NodeId) => void;
}

/** Does to servers and links what a person or a transaction file asks for, and knows what is in force. */
export class Faults {
  /** Replaced when it changes, because frames keep the earlier ones. */
  cuts: ReadonlySet<string> = new Set();
  readonly #simulation: SimulationControls;
  readonly #surroundings: Surroundings;
  readonly #silent = new Set<NodeId>();
  readonly #lying = new Set<NodeId>();
  readonly #forgetful = new Set<NodeId>();

  constructor(simulation: SimulationControls, surroundings: Surroundings) {
    this.#simulation = simulation;
    this.#surroundings = surroundings;
  }

  stateOf(server: NodeId): ServerView['state'] {
    if (!this.#simulation.isUp(server)) return 'down';
    return this.#simulation.isPaused(server) ? 'paused' : 'running';
  }

  isSilent(server: NodeId): boolean {
    return this.#silent.has(server);
  }

  hasLyingDisk(server: NodeId): boolean {
    return this.#lying.has(server);
  }

  /** Whether its disk has ever lost confirmed writes. */
  hasForgotten(server: NodeId): boolean {
    return this.#forgetful.has(server);
  }

  isCut(a: NodeId, b: NodeId): boolean {
    return this.cuts.has(linkName(a, b));
  }

  /** Throws a refusal, and changes nothing, if the fault makes no sense now. */
  apply(fault: Fault): void {
    const { note } = this.#surroundings;
    switch (fault.type) {
      case 'cut':
      case 'mend':
        return this.#changeLink(fault);
      case 'split':
        return this.#split(fault.group);
      case 'heal':
        if (this.cuts.size === 0) throw refusal('No link is cut.');
        this.setLinks(() => true);
        return note(undefined, 'all reconnected');
      default:
        this.requireServer(fault.server);
        return note(fault.server, this.#changeServer(fault));
    }
  }

  /** Reconnects the links for which `isOpen` holds, and cuts all others. */
  setLinks(isOpen: (a: NodeId, b: NodeId) => boolean): void {
    const simulation = this.#simulation;
    const cuts = new Set<string>();
    for (const from of simulation.nodes) {
      for (const to of simulation.nodes) {
        if (from === to) continue;
        if (isOpen(from, to)) {
          simulation.mend(from, to);
        } else {
          simulation.cut(from, to);
          cuts.add(linkName(from, to));
        }
      }
    }
    this.cuts = cuts;
  }

  requireServer(server: NodeId): void {
    if (!this.#simulation.nodes.includes(server)) throw refusal(`There is no server ${server}.`);
  }

  requireUp(server: NodeId): void {
    this.requireServer(server);
    if (this.stateOf(server) === 'down') throw refusal(`${server} is down. Restart it first.`);
  }

  /** Returns the label for the diagram. */
  #changeServer({ type, server }: Exclude<Fault, { type: 'cut' | 'mend' | 'split' | 'heal' }>): string {
    const simulation = this.#simulation;
    const state = this.stateOf(server);
    switch (type) {
      case 'crash':
        this.requireUp(server);
        return this.#crash(server);
      case 'restart':
        if (state !== 'down') throw refusal(`${server} is not down.`);
        simulation.restart(server);
        return 'restarts';
      case 'pause':
        if (state !== 'running') throw refusal(`${server} is not running.`);
        simulation.pause(server);
        return 'pauses';
      case 'resume':
        if (state !== 'paused') throw refusal(`${server} is not paused.`);
        simulation.resume(server);
        return 'resumes';
      case 'silence':
        this.#silent.add(server);
        return 'falls silent';
      case 'unsilence':
        this.#silent.delete(server);
        return 'speaks again';
      case 'lie':
        this.requireUp(server);
        this.#lying.add(server);
        simulation.disk(server).lie();
        return 'disk lies';
      case 'confess':
        this.#lying.delete(server);
        simulation.disk(server).confess();
        return 'disk is honest';
    }
  }

  #crash(server: NodeId): string {
    this.#simulation.crash(server);
    const wasLying = this.#lying.delete(server);
    if (wasLying) {
      // The disk still counts the lost writes. Otherwise the peers would notice the loss, and refuse the server.
      this.#simulation.disk(server).loseWrites(0);
      this.#forgetful.add(server);
    }
    this.#surroundings.onDown(server);
    return wasLying ? 'crashes, loses writes' : 'crashes';
  }

  #changeLink({ type, server, peer }: Extract<Fault, { type: 'cut' | 'mend' }>): void {
    this.requireServer(server);
    this.requireServer(peer);
    if (server === peer) throw refusal('A link needs two different servers.');
    const changed = linkName(server, peer);
    this.setLinks((a, b) => (linkName(a, b) === changed ? type === 'mend' : !this.isCut(a, b)));
    this.#surroundings.note(server, `link to ${peer} ${type === 'cut' ? 'cut' : 'back'}`);
  }

  #split(group: readonly NodeId[]): void {
    for (const server of group) this.requireServer(server);
    const { nodes } = this.#simulation;
    const inside = nodes.filter((server) => group.includes(server));
    if (inside.length === 0 || inside.length === nodes.length) throw refusal('A split needs a server on each side.');
    this.setLinks((a, b) => inside.includes(a) === inside.includes(b));
    this.#surroundings.note(undefined, `${inside.join(', ')} split off`);
  }
}
