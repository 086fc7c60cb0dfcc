// The requests of a repair. Each goes to all servers at once. A server that fails is asked again until the time limit,
// and is then given up for the rest of the repair, so that it costs that time only once.
import { setTimeout as sleep } from 'node:timers/promises';
import { invariant, SynodError, type NodeId } from '@synod/kernel';
import type { Timestamp } from '@synod/register';
import type { OperationAnswer, OperationOutcome, RegisterOperation } from '../register/operation.js';
import { RegisterConnection } from '../register/register-connection.js';
import type { RegisterLayout } from '../register/register-layout.js';

const retryMs = 200;
/** Node fires a timer at once if it is set for longer than this. */
const longestTimerMs = 2 ** 31 - 1;

/** Why a server is given up. */
export interface ServerProblem {
  readonly message: string;
  /** Its last answer was an error. Otherwise it could not be reached, or was silent. */
  readonly hasAnswered: boolean;
}

export interface ServersOfRepair {
  readonly cluster: string;
  /** The cluster's layout, with the addresses at which this process can reach the servers. */
  readonly layout: RegisterLayout;
  /** How long a server may be silent, or may keep failing. */
  readonly timeoutMs: number;
  readonly signal?: AbortSignal;
}

/** One attempt at a request. A long one calls `heard` at each part of its answer, which restarts the time limit. */
type Request = (connection: RegisterConnection, id: NodeId, heard: () => void) => Promise<void>;

/** The calls have no time limit of their own. `#ask` enforces one by closing the connection. */
const unlimited = { timeoutMs: Infinity };

export class RepairServers {
  /** The servers that are a replica of at least one register or token. */
  readonly all: readonly NodeId[];
  readonly #options: ServersOfRepair;
  readonly #connections = new Map<NodeId, RegisterConnection>();
  /** The servers that are given up, and why. */
  readonly #problems = new Map<NodeId, ServerProblem>();
  readonly #awaited = new Set<NodeId>();

  constructor(options: ServersOfRepair) {
    const { cluster, layout, signal } = options;
    const replicas = new Set([...layout.registers, ...layout.tokens].flatMap((keys) => keys.replicas));
    for (const { id, address } of layout.nodes) {
      if (replicas.has(id)) this.#connections.set(id, new RegisterConnection(address, { cluster }));
    }
    this.all = [...this.#connections.keys()];
    this.#options = options;
    signal?.addEventListener('abort', this.close);
  }

  get awaited(): readonly NodeId[] {
    return [...this.#awaited];
  }

  problemOf(id: NodeId): ServerProblem | undefined {
    return this.#problems.get(id);
  }

  /** Those of the servers that are not given up. */
  reachable(servers: readonly NodeId[]): readonly NodeId[] {
    return servers.filter((id) => !this.#problems.has(id));
  }

  /** Gives up the servers that do not serve under the layout of the repair. */
  confirmLayout(): Promise<void> {
    return this.#askAll(async (connection, id) => {
      const { node, ready, layoutChange } = await connection.status(unlimited);
      if (node !== id) throw new SynodError('refused', `${node} answers at its address`);
      if (!ready) throw notServing();
      const hasOtherLayout = replicaSetsOf(await connection.layout(unlimited)) !== replicaSetsOf(this.#options.layout);
      if (layoutChange || hasOtherLayout) throw new SynodError('not_ready', 'its layout is changing or has changed');
    });
  }

  /** Calls `found` for each copy, with the size of its value. */
  listKeys(found: (key: string, bytes: number) => void): Promise<void> {
    return this.#askAll(async (connection, _, heard) => {
      for await (const { key, cell } of connection.cells(unlimited)) {
        heard();
        found(key, cell.value?.length ?? 0);
      }
    });
  }

  /** Returns the timestamps that each server holds durably. Servers that are given up are left out. */
  async timestamps(keysAt: (id: NodeId) => string[]): Promise<Map<NodeId, Map<string, Timestamp | undefined>>> {
    const found = new Map<NodeId, Map<string, Timestamp | undefined>>();
    await this.#askAll(async (connection, id) => {
      const keys = keysAt(id);
      if (keys.length === 0) return;
      const [outcome] = await submitAll(connection, [{ type: 'consult', keys, timestampOnly: true }]);
      invariant(outcome?.type === 'consulted', 'a server answers what it was asked');
      const timestamps = new Map<string, Timestamp | undefined>();
      for (const [i, key] of keys.entries()) {
        const reply = outcome.replies[i];
        if (!reply) throw notServing();
        timestamps.set(key, reply.timestamp);
      }
      found.set(id, timestamps);
    });
    return found;
  }

  /** Reads keys, so that their newest values are written back. A token is read as its register, to avoid a search. */
  read(keysAt: (id: NodeId) => string[]): Promise<void> {
    return this.#askAll(async (connection, id) => {
      const reads = keysAt(id).map((key) => ({ type: 'read', key }) as const);
      if (reads.length > 0) await submitAll(connection, reads);
    });
  }

  /** Rejects with `SynodError` `cancelled` if the signal fires. */
  async pause(ms: number): Promise<void> {
    await sleep(ms, undefined, { signal: this.#options.signal }).catch(() => this.#throwIfInterrupted());
  }

  readonly close = (): void => {
    this.#options.signal?.removeEventListener('abort', this.close);
    for (const connection of this.#connections.values()) connection.close();
  };

  async #askAll(request: Request): Promise<void> {
    this.#throwIfInterrupted();
    const asked = this.reachable(this.all).map(async (id) => {
      this.#awaited.add(id);
      const problem = await this.#ask(id, request);
      this.#awaited.delete(id);
      if (problem !== undefined) this.#problems.set(id, problem);
    });
    await Promise.all(asked);
  }

  /** Returns why the server is given up, or undefined once it has answered. */
  async #ask(id: NodeId, request: Request): Promise<ServerProblem | undefined> {
    const { timeoutMs } = this.#options;
    const connection = this.#connections.get(id)!;
    const timer = setTimeout(() => connection.close(), Math.min(timeoutMs, longestTimerMs));
    // Only the first attempt may prolong the limit, or a listing that always breaks halfway would be repeated for ever.
    let heard = (): unknown => timer.refresh();
    let problem: ServerProblem = { message: `it did not answer for ${timeoutMs / 1000} s`, hasAnswered: false };
    try {
      for (;;) {
        const failure = await request(connection, id, heard).catch(asFailure);
        this.#throwIfInterrupted();
        if (!failure) return undefined;
        // The timer has closed the connection, so the time is up.
        if (failure.code === 'cancelled') return problem;
        problem = {
          message: failure.message,
          hasAnswered: failure.code !== 'unavailable' && failure.code !== 'deadline',
        };
        heard = () => {};
        await this.pause(retryMs);
      }
    } finally {
      clearTimeout(timer);
    }
  }

  #throwIfInterrupted(): void {
    if (!this.#options.signal?.aborted) return;
    throw new SynodError('cancelled', 'interrupted; no harm is done, but copies may still be behind: run it again');
  }
}

/** Rejects with the first failure among the answers. */
async function submitAll(
  connection: RegisterConnection,
  operations: readonly RegisterOperation[],
): Promise<OperationOutcome[]> {
  const session = connection.session();
  const pending = operations.map(
    (operation) => new Promise<OperationAnswer>((done) => session.submit(operation, done)),
  );
  const answers = await Promise.all(pending);
  session.close();
  return answers.map((answer) => {
    if (answer instanceof SynodError) throw answer;
    return answer;
  });
}

/** Returns an error that is one server's failure. Throws any other, such as `permission_denied`, to end the repair. */
function asFailure(error: unknown): SynodError {
  if (!(error instanceof SynodError) || error.code === 'permission_denied') throw error;
  return error;
}

function notServing(): SynodError {
  return new SynodError('not_ready', 'it does not serve its registers');
}

function replicaSetsOf({ registers, tokens }: RegisterLayout): string {
  const ofRegisters = registers.map(({ key, replicas }) => JSON.stringify({ key, replicas }));
  const ofTokens = tokens.map(({ id, replicas }) => JSON.stringify({ id, replicas }));
  return [...ofRegisters, ...ofTokens].sort().join();
}
