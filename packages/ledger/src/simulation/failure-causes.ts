import { invariant, type NodeId, type Time } from '@synod/kernel';
import type { Simulation } from '@synod/simulator';
import type { Disturbances } from '@synod/simulator/internal/excuses';
import type { LedgerCommand, LedgerProtocol, LedgerResult } from '../protocol.js';
import type { Excuse } from './excuses.js';

/** How long a disturbance may go on delaying calls after its end, in virtual ms: a server waits 2 s for its majority. */
const aftermathMs = 3_000;
/** How often it looks at the disks. */
const watchMs = 100;

interface Bank {
  readonly servers: readonly NodeId[];
  readonly firm: readonly NodeId[];
  readonly simulation: Simulation<LedgerProtocol>;
  readonly disturbances: Disturbances;
  nodeOf(server: NodeId): NodeId;
  /** Whether the node runs release 0.3.0, which answers no poll of a majority. */
  isOutdated(node: NodeId): boolean;
}

interface Call {
  readonly type: LedgerCommand['type'];
  readonly server: NodeId;
  readonly node: NodeId;
  readonly beganAt: Time;
}

/** Makes the clients' calls. It demands that each is answered, and that one fails only for a cause among the faults. */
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

  /** From now on it notes which servers are not firm. */
  watch(): void {
    this.#look();
    this.#bank.simulation.after(watchMs, () => this.watch());
  }

  /** Calls the node that is the server now. It must be up. */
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

  /** Only the end of its server may leave a call without an answer. Call this when all is at rest. */
  checkAnswered(): void {
    for (const { type, server, node, beganAt } of this.#open) {
      const hasEnded = this.#bank.disturbances.hasStopped(node, beganAt);
      invariant(hasEnded, `a call of type ${type} at ${server} is never answered`);
    }
  }

  /** The fault that has made a server skip blocks may have ended long ago. */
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

/** How a call has failed, if it has. A lack of money is no failure, and the clients judge an account that is unknown. */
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
