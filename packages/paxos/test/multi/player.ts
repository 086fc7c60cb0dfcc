import { invariant, type Input, type Machine, type NodeId, type Output, type Time } from '@synod/kernel';
import { seededRandom } from '@synod/simulator';
import { multiPaxos } from '../../src/multi/definition.js';
import type { Message, MultiOptions, MultiProtocol } from '../../src/multi/protocol.js';
import type { MultiRecord } from '../../src/multi/records.js';
import { showSent, type Player } from '../scenario.js';
import { showMessage, showRecord } from './notation.js';

interface Server {
  readonly machine: Machine<MultiProtocol>;
  readonly disk: Map<string, MultiRecord>;
}

interface Flight {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly message: Message;
}

/**
 * Plays a scenario of Multi-Paxos. Every server is a real machine, and a message arrives only when the text says so.
 *
 *     servers S1 S2 S3             founders that have recorded each other's disks
 *     leader S1                    it has won an election, and the others follow it
 *     instances S1 S2 S3           empty instances that have discovered each other
 *     > S2 gets prepare from S1    the latest such message arrives
 *     > S1 wakes                   time passes until its timer fires
 *     > S1 appends a               other inputs: S1 removes S3, S2 loses S1 (its link goes down)
 */
export class MultiPlayer implements Player {
  readonly #servers = new Map<NodeId, Server>();
  readonly #inFlight: Flight[] = [];
  #now: Time = 1;
  #operations = 0;

  play(line: string): string[] {
    const [keyword, ...words] = line.split(' ');
    if (keyword === '>') return this.#input(words);
    if (keyword === 'servers') this.#startFounders(words);
    else if (keyword === 'instances') this.#startInstances(words);
    else if (keyword === 'leader') this.#elect(words[0]!);
    else invariant(keyword === '#' || keyword === '', `a scenario knows "${line}"`);
    return [];
  }

  #input(words: readonly string[]): string[] {
    const [server = '', verb, object = ''] = words;
    switch (verb) {
      case 'gets':
        return this.#receive(server, object, words.at(-1)!);
      case 'wakes':
        return this.#wake(server);
      case 'loses':
        return this.#step(server, { kind: 'link', peer: object, up: false });
      case 'appends': {
        const ticket = ++this.#operations;
        return this.#invoke(server, { type: 'append', ticket, count: 1, hasIds: false, data: Buffer.from(object) });
      }
      case 'removes': {
        const ticket = ++this.#operations;
        return this.#invoke(server, { type: 'change', ticket, change: { type: 'remove', id: object } });
      }
      default:
        throw new Error(`a scenario knows no "${words.join(' ')}"`);
    }
  }

  #startFounders(ids: readonly NodeId[]): void {
    const founders = ids.map((id) => ({ id, address: id }));
    for (const self of ids) this.#start({ self, founders });
    this.#deliverAll();
  }

  #startInstances(ids: readonly NodeId[]): void {
    const instance = { voters: ids.length, removeAfterMs: Infinity, found: true };
    for (const self of ids) {
      this.#start({ self, founders: [], instance, join: { address: self, learner: false } });
      this.#invoke(self, { type: 'discovered', ids });
    }
    // All say that they are empty. The first one is left to propose a plan at its next tick.
    this.#wake(ids.at(-1)!);
    this.#deliverAll();
  }

  /** Starts a server on an empty disk, and links it to those that are running. */
  #start(options: Omit<MultiOptions, 'random' | 'wallClock'>): void {
    const { self } = options;
    const peers = [...this.#servers.keys()];
    const disk = new Map<string, MultiRecord>();
    const definition = multiPaxos({ ...options, random: seededRandom(1, self), wallClock: () => 0 }, () => {});
    this.#servers.set(self, { disk, machine: definition.recover(disk, this.#now).build() });
    for (const peer of peers) {
      this.#step(self, { kind: 'link', peer, up: true });
      this.#step(peer, { kind: 'link', peer: self, up: true });
    }
  }

  #elect(id: NodeId): void {
    this.#wake(id);
    this.#deliverAll();
  }

  #wake(id: NodeId): string[] {
    this.#now = Math.max(this.#now, this.#server(id).machine.wakeAt ?? 0);
    return this.#step(id, { kind: 'wake' });
  }

  #invoke(id: NodeId, command: MultiProtocol['command']): string[] {
    return this.#step(id, { kind: 'invoke', id: this.#operations, command });
  }

  #receive(to: NodeId, type: string, from: NodeId): string[] {
    const at = this.#inFlight.findLastIndex((one) => one.to === to && one.from === from && one.message.type === type);
    invariant(at >= 0, `${from} has sent ${type} to ${to}`);
    return this.#deliver(this.#inFlight.splice(at, 1)[0]!);
  }

  #deliverAll(): void {
    while (this.#inFlight.length > 0) this.#deliver(this.#inFlight.shift()!);
  }

  #deliver({ from, to, message }: Flight): string[] {
    return this.#step(to, { kind: 'deliver', from, message });
  }

  /** One input, what the server then sends to itself, and the end of its turn. */
  #step(id: NodeId, input: Input<MultiProtocol>): string[] {
    const { machine, disk } = this.#server(id);
    const output = machine.step(input, this.#now);
    for (const { key, value } of output.persist) {
      if (value) disk.set(key, value);
      else disk.delete(key);
    }
    // An echo only measures how long the writes take, or stops a server that has ended.
    const send = output.send.filter(({ message }) => message.type !== 'echo');
    const effects = showOutput({ persist: output.persist, send, complete: output.complete });
    for (const { to, message } of send) {
      const flight = { from: id, to, message };
      if (to === id) effects.push(`~ ${id} gets its own ${message.type}`, ...this.#deliver(flight));
      else this.#inFlight.push(flight);
    }
    if (machine.hasGathered) effects.push(...this.#step(id, { kind: 'turn' }));
    return effects;
  }

  #server(id: NodeId): Server {
    const server = this.#servers.get(id);
    invariant(server, `the scenario has declared ${id}`);
    return server;
  }
}

function showOutput({ persist, send, complete }: Output<MultiProtocol>): string[] {
  const writes = persist.map(({ key, value }) => (value ? `  persist ${showRecord(key, value)}` : `  remove ${key}`));
  const answers = complete.map(({ id, result }) => {
    return `  answer ${id}: ${result.type === 'done' ? `done at h${result.height}` : result.error.code}`;
  });
  return [...writes, ...showSent(send, showMessage), ...answers];
}
