import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { historyRecord, SynodError, type ErrorCode, type NodeId } from '@synod/kernel';
import { changeLayout, isSameSet, latestLayout, movesBetween, numberOf } from '@synod/register/internal/layouts';
import {
  successorOf,
  tokenPrefix,
  type Layout,
  type Poll,
  type Polls,
  type Target,
} from '@synod/register/internal/layouts';
import type { Replication } from '@synod/register';
import { registerFingerprint, type RegisterConfig } from '@synod/tokens';
import { placementOf } from '@synod/tokens/internal/layouts';
import { ServerConnection } from '@synod/transport/client';

type LayoutState = Awaited<ReturnType<ServerConnection['registers']['changeLayout']>>;

/** A node that does not answer in this time counts as down for one step. */
const pollMs = 2_000;
const pauseMs = 200;
const passing: readonly ErrorCode[] = ['unavailable', 'deadline', 'not_ready', 'cancelled', 'internal'];
/** The gRPC status for a method that the server does not have. */
const unimplemented = 12;

/** What `synod cluster apply` will do, as `--json` prints it (docs/reference/formats.md). */
export interface LayoutPlan {
  /** The number of the cluster's layout. */
  readonly from: number;
  /** An earlier change to that layout must be finished first. */
  readonly isUnfinished: boolean;
  readonly addedNodes: readonly NodeId[];
  readonly removedNodes: readonly NodeId[];
  /** Each has either `key` or `token`. `from` is absent for a new one. */
  readonly moves: readonly { key?: string; token?: string; from?: Replication; to: Replication }[];
}

export interface ApplyOrder {
  readonly config: RegisterConfig;
  /** The `host:port` of nodes of the running cluster. */
  readonly ask: readonly string[];
  readonly timeoutMs: number;
  /** Gets the plan before anything changes, and resolves to whether it is carried out. */
  readonly confirm: (plan: LayoutPlan) => Promise<boolean>;
}

/**
 * Takes a running cluster of registers to a configuration, and resolves to the number of its layout. Rejects with
 * `SynodError`, which is indefinite if the change may have been chosen. Running it again then finishes.
 */
export async function applyLayout({ config, ask, timeoutMs, confirm }: ApplyOrder): Promise<number> {
  const nodes = new Nodes(config.id, timeoutMs);
  try {
    const { layout: known, maxRange } = await nodes.first(ask);
    const target = { ...placementOf(config), fingerprint: registerFingerprint(config, maxRange) };
    const latest = await nodes.run(latestLayout(known, target));
    if (!(await confirm(planOf(latest, target)))) return numberOf(latest);
    return numberOf(await nodes.run(changeLayout(latest, target, randomUUID())));
  } finally {
    nodes.close();
  }
}

/** Throws `SynodError` `invalid_argument` if the target cannot follow. */
function planOf(latest: Layout, target: Target): LayoutPlan {
  successorOf(latest, target, target.fingerprint);
  const [before, after] = [latest, target].map(({ nodes }) => nodes.map(({ id }) => id)) as [NodeId[], NodeId[]];
  const setOf = ({ writer, replicas }: Replication): Replication => ({ writer, replicas });
  const moves = movesBetween(latest, target).filter(({ from, to }) => !isSameSet(from, to));
  return {
    from: numberOf(latest),
    isUnfinished: latest.previous !== undefined,
    addedNodes: after.filter((id) => !before.includes(id)),
    removedNodes: before.filter((id) => !after.includes(id)),
    moves: moves.map(({ key, from, to }) => ({
      ...(key.startsWith(tokenPrefix) ? { token: key.slice(tokenPrefix.length) } : { key }),
      ...(from && { from: setOf(from) }),
      to: setOf(to!),
    })),
  };
}

/** The connections of one command. */
class Nodes {
  readonly #cluster: string;
  readonly #end: number;
  readonly #connections = new Map<string, ServerConnection>();
  /** The node that was found first. All others must be of its history. */
  #first: LayoutState | undefined;
  #mayHaveChanged = false;

  constructor(cluster: string, timeoutMs: number) {
    this.#cluster = cluster;
    this.#end = performance.now() + timeoutMs;
  }

  /** The state of the first of these addresses at which a member answers. */
  async first(addresses: readonly string[]): Promise<LayoutState> {
    const answers = await Promise.all(addresses.map((address) => this.#ask(address, {})));
    this.#first = answers.find((one): one is LayoutState => !(one instanceof SynodError) && !one.isEmpty);
    if (this.#first) return this.#first;
    const reasons = answers.map((one, i) =>
      one instanceof SynodError ? one.message : `${addresses[i]} is a new node`,
    );
    throw new SynodError('unavailable', `no member of the running cluster has answered: ${reasons.join('; ')}`);
  }

  async run<T>(polls: Polls<T>): Promise<T> {
    for (let next = polls.next([]); ; next = polls.next(await this.#poll(next.value))) {
      if (next.done) return next.value;
    }
  }

  close(): void {
    for (const connection of this.#connections.values()) connection.close();
  }

  async #poll({ nodes, request, problem }: Poll): Promise<LayoutState[]> {
    if (problem && performance.now() > this.#end) {
      const advice = this.#mayHaveChanged ? 'run the command again to finish the change' : 'nothing was changed';
      throw new SynodError('no_quorum', `${problem}; ${advice}`, { definite: !this.#mayHaveChanged });
    }
    if (problem) await sleep(pauseMs * (0.5 + Math.random()));
    this.#mayHaveChanged ||= request.proposal !== undefined || request.learn?.previous !== undefined;
    const answers = await Promise.all(nodes.map(({ address }) => this.#ask(address, request)));
    return answers.filter((one, i): one is LayoutState => !(one instanceof SynodError) && one.node === nodes[i]!.id);
  }

  /** Resolves to the error if the node is down. Rejects if trying again cannot help. */
  async #ask(address: string, request: Poll['request']): Promise<LayoutState | SynodError> {
    const connection = this.#connections.get(address) ?? new ServerConnection(address, { cluster: this.#cluster });
    this.#connections.set(address, connection);
    const refusal = (code: ErrorCode, why: string): SynodError =>
      new SynodError(code, `${address}: ${why}`, { definite: !this.#mayHaveChanged });
    const state = await connection.registers.changeLayout(request, { timeoutMs: pollMs }).catch((error: unknown) => {
      if (!(error instanceof SynodError)) throw error;
      if (passing.includes(error.code)) return refusal(error.code, error.message);
      const isOld = (error.cause as { code?: number } | undefined)?.code === unimplemented;
      const why = 'it holds no registers, or its release cannot change layouts: upgrade all servers first';
      throw refusal(error.code, isOld ? why : error.message);
    });
    if (state instanceof SynodError) return state;
    const { generation = state.generation, founding = [] } = this.#first ?? {};
    if (state.isEmpty || (state.generation === generation && !historyRecord.differ(founding, state.founding)))
      return state;
    const advice = 'Start a new node on an empty data directory, with --replacement';
    throw refusal('invalid_argument', `${state.node} belongs to another history than ${this.#first!.node}. ${advice}`);
  }
}
