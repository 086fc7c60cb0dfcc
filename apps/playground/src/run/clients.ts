import type { NodeId } from '@synod/kernel';
import type { CallView, Incident, Outcome } from './records.js';

/** Reports how a request has ended, in one word for the diagram and in a sentence. A pending transfer ends a second time. */
export type EndCall = (outcome: Outcome, word: string, answer: string) => void;

interface Surroundings {
  readonly isSilent: (server: NodeId) => boolean;
  readonly note: (kind: Incident['kind'], server: NodeId, label: string) => void;
}

/** What the clients of each server have asked, and what they have heard. */
export class Clients {
  readonly #surroundings: Surroundings;
  /** Each list is replaced when it changes, because frames keep the earlier ones. */
  readonly #calls = new Map<NodeId, readonly CallView[]>();

  constructor(surroundings: Surroundings) {
    this.#surroundings = surroundings;
  }

  callsAt(server: NodeId): readonly CallView[] {
    if (!this.#calls.has(server)) this.#calls.set(server, []);
    return this.#calls.get(server)!;
  }

  begin(server: NodeId, request: string): EndCall {
    const index = this.callsAt(server).length;
    this.#calls.set(server, [...this.callsAt(server), { request, outcome: 'waiting', answer: 'waits for the answer' }]);
    this.#surroundings.note('request', server, request);
    return (outcome, word, answer) => {
      const before = this.callsAt(server)[index]!.outcome;
      if (before === 'unknown') return;
      const isWithheld = before === 'waiting' && this.#surroundings.isSilent(server);
      if (isWithheld) return this.#update(server, index, 'unknown', `no answer, because ${server} is silent`);
      this.#update(server, index, outcome, answer);
      this.#surroundings.note('answer', server, word);
    };
  }

  /** The server is down, so its waiting clients will get no answer. */
  abandon(server: NodeId): void {
    for (const [index, { outcome }] of this.callsAt(server).entries()) {
      if (outcome === 'waiting') this.#update(server, index, 'unknown', `outcome unknown, because ${server} went down`);
    }
  }

  #update(server: NodeId, index: number, outcome: Outcome, answer: string): void {
    const calls = this.callsAt(server);
    this.#calls.set(server, calls.with(index, { ...calls[index]!, outcome, answer }));
  }
}
