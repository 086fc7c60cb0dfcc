import type { NodeId } from '@synod/kernel';
import type { Failpoint } from '@synod/transport/client';
import { settleAll } from '../settle-all.js';
import { pause } from '../record/pause.js';

export interface ArmedFailpointsOptions {
  readonly isUp: (server: NodeId) => boolean;
  /** Sends the failpoint to the server. Resolves to false if the server is down or paused. */
  readonly arm: (server: NodeId, failpoint: Failpoint) => Promise<boolean>;
  /** Resolves when a server that died at a failpoint runs again. */
  readonly relaunched: (server: NodeId) => Promise<void>;
}

/** A failpoint that is armed on one server. */
interface Armed {
  readonly name: string;
  readonly over: (caught: boolean) => void;
}

/** How long a failpoint stays armed during the recovery from a lost disk. */
const recoveryMs = 15_000;
/** The delay between attempts to disarm a failpoint. */
const againMs = 100;
const never = new AbortController().signal;

/** Tracks the failpoints that are armed to kill a server, at most one per server, and counts the hits. */
export class ArmedFailpoints {
  /** How often servers died at each failpoint. */
  readonly hits = new Map<string, number>();
  /**
   * Failpoints that are reached only after a disk was lost: on the recovering server, and on the peers it copies from.
   */
  ofRecovery: { readonly atServer: readonly string[]; readonly atPeers: readonly string[] } = {
    atServer: [],
    atPeers: [],
  };
  /** Called for each server that dies at a failpoint. */
  onCaught: (server: NodeId, name: string) => void = () => {};
  readonly #options: ArmedFailpointsOptions;
  readonly #set = new Map<NodeId, Armed>();
  /** How often each failpoint of a recovery was tried. */
  readonly #tries = new Map<string, number>();
  #isSuspended = false;
  #isClosed = false;

  constructor(options: ArmedFailpointsOptions) {
    this.#options = options;
  }

  /** Whether a server is up and has no armed failpoint. */
  isFree(server: NodeId): boolean {
    return !this.#isSuspended && this.#options.isUp(server) && !this.#set.has(server);
  }

  /** Whether the server's death at this failpoint would be expected now. */
  isSet(server: NodeId, name: string): boolean {
    return this.#set.get(server)?.name === name;
  }

  /** Disarms every failpoint, then runs `work`. No server is free until it has ended. */
  async suspendedFor(work: () => Promise<void>): Promise<void> {
    this.#isSuspended = true;
    try {
      await settleAll([...this.#set.keys()].map((server) => this.#disarm(server)));
      await work();
    } finally {
      this.#isSuspended = false;
    }
  }

  /**
   * Arms a failpoint on a free server. Resolves to true once it has died there and restarted, or to false on timeout.
   */
  async set(server: NodeId, name: string, withinMs: number, signal: AbortSignal): Promise<boolean> {
    if (this.#isClosed) return false;
    const over = this.#waitFor(server, name, withinMs, signal);
    await this.#options.arm(server, { name, action: 'kill', hits: 1 });
    return over;
  }

  /** Call when a server has died of SIGKILL. Returns whether an armed failpoint explains it. */
  caught(server: NodeId): boolean {
    const armed = this.#set.get(server);
    if (!armed) return false;
    this.hits.set(armed.name, (this.hits.get(armed.name) ?? 0) + 1);
    this.onCaught(server, armed.name);
    this.#end(server, armed, true);
    return true;
  }

  /** Call when a server was killed for another reason. It restarts without its failpoint. */
  gone(server: NodeId): void {
    this.#end(server, this.#set.get(server), false);
  }

  /**
   * Forgets all failpoints and ends the waits for them. Call before the servers are stopped. No failpoint is armed
   * afterwards, because the wait to disarm it would never end.
   */
  close(): void {
    this.#isClosed = true;
    for (const [server, armed] of [...this.#set]) this.#end(server, armed, false);
  }

  /**
   * Call before a server starts on an empty disk. Arms a different recovery failpoint on each peer, and returns the
   * flags that arm one on the server itself.
   */
  async beforeRecovery(server: NodeId, peers: readonly NodeId[]): Promise<string[]> {
    const { atServer, atPeers } = this.ofRecovery;
    for (const peer of peers) {
      const name = this.#leastTried(atPeers);
      if (name === undefined || !this.#options.isUp(peer)) continue;
      // Meanwhile the peer may die and get another failpoint, or be paused until this fault has been made.
      while (this.#set.has(peer) && this.#options.isUp(peer)) await this.#tryDisarm(peer, this.#set.get(peer)!);
      if (this.#isClosed || this.#set.has(peer)) continue;
      const over = this.#waitFor(peer, name, recoveryMs, never);
      over.catch(() => {}); // a failure to restart is reported elsewhere
      await this.#options.arm(peer, { name, action: 'kill', hits: 1 });
    }
    const name = this.#leastTried(atServer);
    if (name === undefined || this.#isClosed) return [];
    this.#waitFor(server, name, recoveryMs, never).catch(() => {});
    return ['--failpoint', name];
  }

  #leastTried(names: readonly string[]): string | undefined {
    const triesOf = (name: string) => (this.hits.has(name) ? 1e6 : 0) + (this.#tries.get(name) ?? 0);
    const [least] = names.toSorted((a, b) => triesOf(a) - triesOf(b));
    if (least !== undefined) this.#tries.set(least, (this.#tries.get(least) ?? 0) + 1);
    return least;
  }

  /** Disarms the server's failpoint, and resolves its wait to false. The server may still die until it confirms. */
  async #disarm(server: NodeId): Promise<void> {
    const armed = this.#set.get(server);
    while (armed && this.#set.get(server) === armed) await this.#tryDisarm(server, armed);
  }

  async #tryDisarm(server: NodeId, armed: Armed): Promise<void> {
    if (await this.#options.arm(server, { name: armed.name, action: 'off', hits: 0 })) this.#end(server, armed, false);
    else await pause(againMs, never);
  }

  async #waitFor(server: NodeId, name: string, withinMs: number, signal: AbortSignal): Promise<boolean> {
    const over = new AbortController();
    let isCaught = false;
    const armed: Armed = {
      name,
      over: (caught) => {
        isCaught = caught;
        over.abort();
      },
    };
    this.#set.set(server, armed);
    await pause(withinMs, AbortSignal.any([signal, over.signal]));
    if (this.#set.get(server) === armed) await this.#disarm(server);
    if (isCaught) await this.#options.relaunched(server);
    return isCaught;
  }

  #end(server: NodeId, armed: Armed | undefined, caught: boolean): void {
    if (!armed || this.#set.get(server) !== armed) return;
    this.#set.delete(server);
    armed.over(caught);
  }
}
