import { addressPattern } from '@synod/cluster/vocabulary';
import { SynodError } from '@synod/kernel';
import { realTime } from '@synod/kernel/internal/real-time';
import { NodeConnection } from '@synod/rpc/client';
import { connectionErrors } from '@synod/rpc/internal/error-fields';
import type { NodeDescription, PeerLinks, ServerTls } from '@synod/rpc/server';
import type { Reply } from './internal/discovery/model.js';
import type { Instruments } from './observation/instruments.js';

const retryMs = { first: 100, longest: 1_000 };
const askTimeoutMs = 3_000;
/**
 * A joining server waits this long before it emits the process warning that it is stuck, because servers that start
 * together need a moment to answer.
 */
const quietMs = 5_000;

/** The server that joins. */
interface Joiner {
  readonly address: string;
  /**
   * Whether the server logs to the console or to a program's logger. If not, a stuck join is reported as a process
   * warning.
   */
  readonly showsLog: boolean;
}

export interface DiscoveryOptions extends Pick<Instruments, 'server' | 'members' | 'events'> {
  readonly cluster: string;
  readonly tls?: ServerTls;
  readonly links: Pick<PeerLinks<unknown>, 'connected' | 'missing' | 'addressOf'>;
}

/**
 * Finds the members of a cluster whose membership can change. Queries the `join` addresses until a change of
 * membership has admitted this server, and whenever it has no link. While a member is unreachable, also asks the linked
 * peers for its address, because two servers that have both moved cannot dial each other.
 */
export class Discovery {
  readonly #options: DiscoveryOptions;
  readonly #closed = new AbortController();
  readonly #joiner: Joiner;
  /** For each `join` address whose last query did not help this server to join, the reason. */
  readonly #problems = new Map<string, string>();

  constructor(addresses: readonly string[], options: DiscoveryOptions, joiner: Joiner) {
    this.#options = options;
    this.#joiner = joiner;
    if (addresses.length > 0 && !joiner.showsLog) void this.#warnIfStuck();
    for (const address of new Set(addresses)) void this.#follow(address);
    void this.#findMissing();
  }

  close(): void {
    this.#closed.abort();
  }

  /** One message for each `join` address whose last query has run into a problem. */
  get problems(): string[] {
    return [...this.#problems].map(([address, reason]) => `cannot join through ${address}: ${reason}`);
  }

  get #hasJoined(): boolean {
    return (this.#options.members.disk?.since ?? 0) > 0;
  }

  get #isNeeded(): boolean {
    return !this.#closed.signal.aborted && (!this.#hasJoined || this.#options.links.connected.length === 0);
  }

  async #warnIfStuck(): Promise<void> {
    do {
      await realTime.sleep(quietMs, { ref: false });
      if (this.#closed.signal.aborted || this.#hasJoined) return;
    } while (this.#problems.size === 0);
    const { server, cluster } = this.#options;
    const problems = [...this.#problems].map(([address, reason]) => `Through ${address}: ${reason}`);
    const message = [`${server} has not joined the cluster '${cluster}' yet`, ...problems].join('. ');
    process.emitWarning(message, { code: 'SYNOD_CANNOT_JOIN' });
  }

  async #findMissing(): Promise<void> {
    const { cluster, links, members } = this.#options;
    for (let turn = 0; !this.#closed.signal.aborted; turn++) {
      await realTime.sleep(retryMs.longest, { ref: false });
      const { connected, missing } = links;
      const address = links.addressOf(connected[turn % connected.length] ?? '');
      if (address === undefined || missing.length === 0) continue;
      const description = await describeAt(address, this.#options.tls, this.#closed.signal);
      if (typeof description === 'string' || description.cluster !== cluster) continue;
      members.suggest(description.servers.filter(({ id }) => missing.some(({ peer }) => peer === id)));
    }
  }

  async #follow(address: string): Promise<void> {
    const { members, events } = this.#options;
    // After a restart, a member lets its links come up before it queries a `join` address, which may be long gone.
    let waitMs = this.#hasJoined ? retryMs.longest : 0;
    for (;;) {
      if (waitMs > 0) await realTime.sleep(waitMs, { ref: false });
      if (this.#closed.signal.aborted) return;
      waitMs = Math.min(Math.max(2 * waitMs, retryMs.first), retryMs.longest);
      if (!this.#isNeeded) {
        members.endDiscovery();
        continue;
      }
      const reason = await this.#ask(address);
      if (reason !== undefined && reason !== this.#problems.get(address) && this.#isNeeded) {
        events.add('warn', 'link-refused', `cannot join through ${address}: ${reason}`, {
          peer: address,
          address,
          reason,
        });
      }
      if (reason === undefined) this.#problems.delete(address);
      else this.#problems.set(address, reason);
    }
  }

  /**
   * Asks the server at a `join` address for the members, and links to them. Returns the problem that prevents joining,
   * if any.
   */
  async #ask(address: string): Promise<string | undefined> {
    const { cluster, server: self, members } = this.#options;
    const description = await describeAt(address, this.#options.tls, this.#closed.signal);
    if (typeof description === 'string') return `${description}; still trying`;
    const { server, servers, disk } = description;
    if (description.cluster !== cluster)
      return `${server} belongs to cluster '${description.cluster}', not to '${cluster}'`;
    // All servers may be given the same `join` list, so this server may have reached itself. That is no problem, unless
    // the disk differs.
    if (server === self)
      return disk === (members.disk?.identity ?? '') ? undefined : `that server is also named ${self}`;
    const owner = servers.find((member) => member.address === this.#joiner.address && member.id !== self);
    // Skip another member that is listed at this server's own address. Dialling it would reach this server, which under
    // TLS looks like a wrong certificate.
    const found = servers.filter((member) => member !== owner);
    if (found.some(({ id }) => id === server)) found.push({ id: server, address });
    if (this.#isNeeded) members.discover(address, found);
    if (!owner || this.#hasJoined) return undefined;
    return `${owner.address} still belongs to the member ${owner.id}. If that is gone, remove it: \`synod cluster remove ${owner.id}\`, or \`removeServer\``;
  }
}

/** Asks the server at an address to describe itself. Returns its description, or else the reason for the failure. */
async function describeAt(
  address: string,
  tls: ServerTls | undefined,
  signal: AbortSignal,
): Promise<NodeDescription | string> {
  const outcome = await askAt(address, tls, signal, describe);
  return 'reason' in outcome ? outcome.reason : outcome;
}

/** The timeout and the abort signal for one query to another server. */
export interface QueryLimits {
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/** Asks a server to describe itself, and drops the listed servers whose addresses are not `host:port`. */
export async function describe(connection: NodeConnection, question: QueryLimits): Promise<NodeDescription> {
  const description = await connection.describe(question);
  return { ...description, servers: description.servers.filter((member) => addressPattern.test(member.address)) };
}

/**
 * Runs `ask` on a temporary connection to an address. Returns its result, or on failure a `refusal` or `silence` with
 * the reason.
 */
export async function askAt<T>(
  address: string,
  tls: ServerTls | undefined,
  signal: AbortSignal,
  ask: (connection: NodeConnection, question: QueryLimits) => Promise<T>,
): Promise<T | Exclude<Reply, { type: 'answer' }>> {
  const connection = new NodeConnection(address, { useProxy: false, tls, anyServer: true });
  try {
    return await ask(connection, { timeoutMs: askTimeoutMs, signal });
  } catch (error) {
    const isRefusal =
      error instanceof SynodError && (connectionErrors.of(error).isAboutTls || error.code === 'permission_denied');
    if (isRefusal) return { type: 'refusal', reason: error.message };
    if (connectionErrors.of(error).isUnknownMethod) {
      return { type: 'silence', reason: "that is a client port, or another program's: give a server's peer address" };
    }
    return { type: 'silence', reason: 'no Synod server answers there' };
  } finally {
    connection.close();
  }
}
