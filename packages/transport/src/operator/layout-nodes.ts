import { setTimeout as sleep } from 'node:timers/promises';
import { SynodError, type ErrorCode, type NodeId } from '@synod/kernel';
import { numberOf, stageOf } from '@synod/register/internal/layouts';
import type { CopyProgress, LayoutNode, Poll, Polls } from '@synod/register/internal/layouts';
import { ServerConnection } from '../client/index.js';

type LayoutState = Awaited<ReturnType<ServerConnection['registers']['changeLayout']>>;

/** A node that does not answer in this time counts as down for one step. */
const pollMs = 2_000;
/** The first question is not repeated, so a busy node gets longer for it. */
const firstAnswerMs = 10_000;
const pauseMs = 200;
/** The least time before a report of progress, and between two. */
const reportMs = 2_000;
/** A progress report that has not changed is repeated after this time. */
const repeatMs = 10_000;
const passing: readonly ErrorCode[] = ['unavailable', 'deadline', 'not_ready', 'cancelled', 'internal'];
/** The gRPC status for a method that the server does not have. */
const unimplemented = 12;

/** What a change waits for. */
export interface ApplyProgress {
  readonly problem: string;
  readonly copies: readonly CopyProgress[];
}

interface LayoutNodesOptions {
  readonly cluster: string;
  /** How long to keep trying without progress. */
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
  readonly onProgress?: ((progress: ApplyProgress) => void) | undefined;
}

/** Sends the steps of one `synod cluster apply` to the nodes, and decides how long they are repeated. */
export class LayoutNodes {
  /** The nodes that did not answer the last step. */
  silent: readonly NodeId[] = [];
  /** The nodes of the new configuration, which may have corrected addresses. Empty until those are known. */
  wanted: readonly LayoutNode[] = [];
  readonly #options: LayoutNodesOptions;
  readonly #connections = new Map<string, ServerConnection>();
  /** The node that was found first. All others must be of its generation. */
  #first: LayoutState | undefined;
  #mayHaveChanged = false;
  /** The number of a layout that a node has reported as chosen, but not yet open. */
  #learned: number | undefined;
  #deadline = 0;
  /** The highest stage of the change, as `stageOf` counts, that a step has reached. */
  #stage = -1;
  /** The last reported position of each node that copies keys. */
  readonly #positions = new Map<NodeId, number>();
  #lastReport = { text: '', at: 0 };

  constructor(options: LayoutNodesOptions) {
    this.#options = options;
  }

  /** Returns the state of the first of these addresses at which a member of the cluster answers. */
  async first(addresses: readonly string[]): Promise<LayoutState> {
    const timeoutMs = Math.max(pollMs, Math.min(firstAnswerMs, this.#options.timeoutMs));
    const askAll = (asked: readonly string[]): Promise<(LayoutState | SynodError)[]> =>
      Promise.all(asked.map((address) => this.#ask(address, {}, timeoutMs)));
    const answers = await askAll(addresses);
    let states = answers.filter(isState);
    // Only a node without keys is ready on an empty disk. It has no cluster id, but it knows the other nodes.
    if (states.every(({ isEmpty }) => isEmpty)) {
      const others = states.filter(({ isReady }) => isReady).flatMap(({ layout }) => layout.nodes);
      states = (await askAll(others.map(({ address }) => address))).filter(isState);
    }
    this.#first = states.find(({ isEmpty }) => !isEmpty);
    if (this.#first) return this.#first;
    const reasons = answers.map((one, i) =>
      one instanceof SynodError ? one.message : `${addresses[i]} is a new node`,
    );
    throw new SynodError('unavailable', `no member of the running cluster has answered: ${reasons.join('; ')}`);
  }

  async run<T>(polls: Polls<T>): Promise<T> {
    this.#extendDeadline();
    this.#lastReport = { text: '', at: performance.now() };
    let next = polls.next([]);
    while (!next.done) next = polls.next(await this.#poll(next.value));
    return next.value;
  }

  close(): void {
    for (const connection of this.#connections.values()) connection.close();
  }

  async #poll(poll: Poll): Promise<LayoutState[]> {
    const { nodes, request, problem, copies = [] } = poll;
    this.#endIfInterrupted();
    this.#noteProgress(poll);
    if (problem) {
      if (performance.now() > this.#deadline) throw this.#timeout(poll);
      this.#report({ problem, copies });
      await sleep(pauseMs * (0.5 + Math.random()));
      this.#endIfInterrupted();
    }
    this.#mayHaveChanged ||= request.proposal !== undefined || request.learn?.previous !== undefined;
    const states = await Promise.all(nodes.map((node) => this.#askNode(node, request)));
    this.silent = nodes.filter((_, i) => !states[i]).map(({ id }) => id);
    return states.filter((state) => state !== undefined);
  }

  /**
   * Throws `cancelled` if the signal has fired. No step is in flight here, so the error can say how far the change is.
   */
  #endIfInterrupted(): void {
    if (!this.#options.signal?.aborted) return;
    if (this.#learned !== undefined) {
      const state = `the change goes on, and the servers finish layout ${this.#learned} by themselves`;
      throw new SynodError('cancelled', `interrupted; ${state}: \`synod status\` shows how far`, { definite: false });
    }
    const advice = this.#mayHaveChanged
      ? 'the change may have been chosen: run the command again to finish it'
      : 'nothing was changed';
    throw new SynodError('cancelled', `interrupted; ${advice}`, { definite: !this.#mayHaveChanged });
  }

  /** The timeout restarts when the change reaches another stage, or a copy advances. */
  #noteProgress({ request, copies = [] }: Poll): void {
    const stage = stageOf(request.learn);
    const hasCopied = copies.some(({ node, position }) => position !== this.#positions.get(node));
    if (stage > this.#stage || hasCopied) this.#extendDeadline();
    this.#stage = Math.max(this.#stage, stage);
    for (const { node, position } of copies) this.#positions.set(node, position);
  }

  #extendDeadline(): void {
    this.#deadline = performance.now() + this.#options.timeoutMs;
  }

  #report(progress: ApplyProgress): void {
    const text = JSON.stringify(progress);
    const now = performance.now();
    if (now - this.#lastReport.at < (text === this.#lastReport.text ? repeatMs : reportMs)) return;
    this.#lastReport = { text, at: now };
    this.#options.onProgress?.(progress);
  }

  #timeout({ request: { learn }, problem, isInForce }: Poll): SynodError {
    const failure = (message: string): SynodError =>
      new SynodError('no_quorum', message, { definite: !this.#mayHaveChanged });
    if (isInForce) {
      const state = `layout ${numberOf(learn!)} is active, but does not yet tolerate the failures that it should`;
      return failure(`${state}: ${problem}; run the command again to wait for that`);
    }
    if (learn?.previous) {
      const advice = `the keys that move are paused until then, and the servers open layout ${numberOf(learn)} by themselves`;
      return failure(`${problem}; ${advice}; run the command again to see that this file is active`);
    }
    const advice = this.#mayHaveChanged ? 'run the command again to finish the change' : 'nothing was changed';
    return failure(`${problem}; ${advice}`);
  }

  /** A node whose address is being corrected may answer only at the new one. */
  async #askNode({ id, address }: LayoutNode, request: Poll['request']): Promise<LayoutState | undefined> {
    const wanted = this.wanted.find((node) => node.id === id)?.address ?? address;
    const addresses = wanted === address ? [address] : [wanted, address];
    const answers = await Promise.all(addresses.map((one) => this.#ask(one, request)));
    return answers.find((one): one is LayoutState => !(one instanceof SynodError) && one.node === id);
  }

  /** Resolves to the error if the node is down. Rejects if trying again cannot help. */
  async #ask(address: string, request: Poll['request'], timeoutMs = pollMs): Promise<LayoutState | SynodError> {
    const { cluster } = this.#options;
    const connection = this.#connections.get(address) ?? new ServerConnection(address, { cluster });
    this.#connections.set(address, connection);
    const refusal = (code: ErrorCode, why: string): SynodError =>
      new SynodError(code, `${address}: ${why}`, { definite: !this.#mayHaveChanged });
    const state = await connection.registers.changeLayout(request, { timeoutMs }).catch((error: unknown) => {
      if (!(error instanceof SynodError)) throw error;
      // An address that the new configuration drops may have been mistyped, and lead to any other server. So an error
      // from there only counts as a node that is down, unless the server cannot change layouts at all.
      const isGivenUp = this.#first !== undefined && !this.wanted.some((node) => node.address === address);
      const isOld = (error.cause as { code?: number } | undefined)?.code === unimplemented;
      if (passing.includes(error.code) || (isGivenUp && !isOld)) return refusal(error.code, error.message);
      const why = 'it holds no registers, or its release cannot change layouts: upgrade all servers first';
      throw refusal(error.code, isOld ? why : error.message);
    });
    if (state instanceof SynodError) return state;
    if (state.layout.previous) this.#learned = numberOf(state.layout);
    const first = this.#first;
    // Only the generations are compared here. The steps compare the cluster ids, which needs the layout's groups.
    if (!first || state.isEmpty || state.generation === first.generation) return state;
    const advice = 'Restore the same backup for both, or start a new node on an empty data directory';
    throw refusal('invalid_argument', `${state.node} has another cluster id than ${first.node}. ${advice}`);
  }
}

function isState(answer: LayoutState | SynodError): answer is LayoutState {
  return !(answer instanceof SynodError);
}
