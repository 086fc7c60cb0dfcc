import { invariant, type NodeId, type Time } from '@synod/kernel';
import type { Simulation } from '@synod/simulator';
import type { Disturbances } from '@synod/simulator/internal/excuses';
import type { LedgerCommand, LedgerProtocol, LedgerResult } from '../protocol.js';
import type { Excuse } from './excuses.js';

/**
 * How long, in virtual ms, a fault that has ended still explains the failure of a new call. This exceeds the 2 s for
 * which a server waits for a majority.
 */
const aftermathMs = 3_000;
/** The interval, in virtual ms, at which `watch` samples which servers are healthy. */
const watchMs = 100;

interface Bank {
  readonly servers: readonly NodeId[];
  readonly firm: readonly NodeId[];
  readonly simulation: Simulation<LedgerProtocol>;
  readonly disturbances: Disturbances;
  nodeOf(server: NodeId): NodeId;
  /** Whether the node runs release 0.3.0, which ignores the polls with which a peer confirms that a read is current. */
  isOutdated(node: NodeId): boolean;
}

interface Call {
  readonly type: LedgerCommand['type'];
  readonly server: NodeId;
  readonly node: NodeId;
  readonly beganAt: Time;
}

/**
 * Checks the calls that simulated clients send through `invoke`: each must be answered unless its server stops, and a
 * failed call must have a cause, such as an injected fault.
 */
export class FailureCauses {
  onExcuse: (reason: Excuse) => void = () => {};
  readonly #bank: Bank;
  readonly #open = new Set<Call>();
  /** When each server was last seen without its disk, or being replaced. */
  readonly #infirmAt = new Map<NodeId, Time>();
  /** When each transfer was first sent. A repeat gets its stored outcome, whose cause may lie that far back. */
  readonly #firstCalls = new Map<string, Time>();

  constructor(bank: Bank) {
    this.#bank = bank;
  }

  /** Starts to record periodically which servers have lost their disk or are being replaced. */
  watch(): void {
    this.#look();
    this.#bank.simulation.after(watchMs, () => this.watch());
  }

  /**
   * Sends a command to the node that currently acts as `server`, which must be up. Checks that any failure has a cause.
   */
  invoke(server: NodeId, command: LedgerCommand, done: (result: LedgerResult) => void): void {
    const { simulation } = this.#bank;
    const call = { type: command.type, server, node: this.#bank.nodeOf(server), beganAt: simulation.now };
    const since = this.#firstCallOf(command) - aftermathMs;
    this.#open.add(call);
    simulation.invoke(call.node, command, (result) => {
      this.#open.delete(call);
      const failure = failureIn(result, command);
      if (failure !== undefined && !this.#hasCause(call, since)) this.#excuse(call, failure);
      done(result);
    });
  }

  /** Checks that every call was answered, unless its server has stopped since. Call this once the cluster is idle. */
  checkAnswered(): void {
    for (const { type, server, node, beganAt } of this.#open) {
      const hasEnded = this.#bank.disturbances.hasStopped(node, beganAt);
      invariant(hasEnded, `a call of type ${type} at ${server} is never answered`);
    }
  }

  /**
   * Throws for a failure that no recent fault explains. The exception is a server that still fetches the blocks that a
   * snapshot skipped, because the fault that made it fall behind may have ended long ago.
   */
  #excuse({ type, server }: Call, failure: string): void {
    const lacksBlocks = failure.includes('is still fetching blocks');
    invariant(lacksBlocks, `a call of type ${type} at ${server} fails without a cause: ${failure}`);
    this.onExcuse('a server still fetches the blocks that it has skipped');
  }

  #firstCallOf(command: LedgerCommand): Time {
    const { now } = this.#bank.simulation;
    if (command.type !== 'transfer' && command.type !== 'withdraw') return now;
    const id = command.type === 'transfer' ? command.transfer.id : command.id;
    if (!this.#firstCalls.has(id)) this.#firstCalls.set(id, now);
    return this.#firstCalls.get(id)!;
  }

  #hasCause({ server, node }: Call, since: Time): boolean {
    this.#look();
    const bank = this.#bank;
    const able = bank.servers.filter((each) => (this.#infirmAt.get(each) ?? -Infinity) < since);
    if (node !== bank.nodeOf(server) || !able.includes(server)) return true;
    const nodes = able.map((each) => bank.nodeOf(each)).filter((each) => !bank.isOutdated(each));
    return !bank.disturbances.hasMajority(node, nodes, bank.servers.length, since);
  }

  #look(): void {
    const { servers, firm, simulation } = this.#bank;
    for (const server of servers) if (!firm.includes(server)) this.#infirmAt.set(server, simulation.now);
  }
}

/**
 * Returns the message of a failed call, or undefined if the call did not fail. A lack of money does not count as a
 * failure. Nor does `unknown_account`, which the simulated clients check themselves.
 */
function failureIn(result: LedgerResult, { type }: LedgerCommand): string | undefined {
  switch (result.type) {
    case 'error': {
      const { code, message } = result.error;
      // A transfer cannot be withdrawn while a round decides it.
      const isTooEarly = type === 'withdraw' && code === 'not_ready';
      return isTooEarly || code === 'unknown_account' ? undefined : message;
    }
    case 'outcome':
      return result.outcome.reason.includes('no majority') ? result.outcome.reason : undefined;
    case 'statement':
      return result.confirmed === false ? 'no majority has confirmed the statement' : undefined;
    default:
      return undefined;
  }
}
