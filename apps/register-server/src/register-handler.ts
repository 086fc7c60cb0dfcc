import { SynodError, cachedNow } from '@synod/kernel';
import type { RegisterCommand, RegisterProtocol, RegisterResult, RegisterStatus } from '@synod/register';
import type { Placement } from '@synod/register/internal/layouts';
import { RequestGate, type Instruments } from '@synod/server';
import { tokenKey, type InvokeRegister, type RegisterConfig } from '@synod/tokens';
import type { CellSizes, RegisterBackend, RegisterLayout, RegisterReport } from '@synod/transport/server/registers';
import type { LayoutFollower } from './layout-follower.js';
import type { Adoptions } from './observation/adoptions.js';

type Keys = Pick<RegisterConfig, 'registers' | 'tokens'>;

interface HandlerOptions {
  readonly config: Keys;
  readonly adoptions: Adoptions;
  readonly sizes: CellSizes;
  readonly maxRange: bigint;
  readonly follower: LayoutFollower;
}

/** Handles the registers' client requests: passes them to the machine, times them and builds the status report. */
export class RegisterHandler extends RequestGate<RegisterProtocol> implements RegisterBackend {
  readonly #options: HandlerOptions;
  #keys: Keys = { registers: [], tokens: [] };
  /** Tokens by their registers' keys. */
  #tokens: ReadonlyMap<string, string> = new Map();
  /** Token operations in flight. They are counted here because they search between their calls to the machine. */
  #tokenOperations = 0;

  constructor(instruments: Instruments, options: HandlerOptions) {
    super(instruments);
    this.#options = options;
    this.setKeys(options.config);
  }

  setKeys({ registers, tokens }: Keys): void {
    this.#keys = { registers, tokens };
    this.#tokens = new Map(tokens.map(({ id }) => [tokenKey(id), id]));
  }

  get layout(): RegisterLayout {
    return { nodes: this.instruments.members.addresses, ...this.#keys };
  }

  /** The layout in the answer has the addresses at which this node reaches the others. */
  readonly changeLayout: NonNullable<RegisterBackend['changeLayout']> = async (step) => {
    const { report } = await this.ask({ type: 'layout', ...step }, 'layout');
    const addresses = new Map(this.instruments.members.addresses.map(({ id, address }) => [id, address]));
    const located = <P extends Placement>(placement: P): P => ({
      ...placement,
      nodes: placement.nodes.map((node) => ({ ...node, address: addresses.get(node.id) ?? node.address })),
    });
    const layout = { ...located(report.layout), previous: report.layout.previous && located(report.layout.previous) };
    const storedNodes = report.layout.nodes;
    return { ...report, layout, storedNodes, maxRange: this.#options.maxRange, ...this.#options.follower.history };
  };

  override get underWay(): number {
    return super.underWay + this.#tokenOperations;
  }

  /** The entry point for token operations, which `during` has admitted and their own handler checks and times. */
  readonly invokeForTokens: InvokeRegister = (command, done) => this.invokeWithin(command, done);

  /** Runs a token operation to completion, even if shutdown begins meanwhile. Rejects if shutdown has already begun. */
  async during<T>(operation: () => Promise<T>): Promise<T> {
    if (this.refusal) throw this.refusal;
    this.#tokenOperations++;
    try {
      return await operation();
    } finally {
      this.#tokenOperations--;
    }
  }

  override invoke(command: RegisterCommand, done: (result: RegisterResult) => void): void {
    switch (command.type) {
      case 'write':
      case 'delete': {
        const token = this.#tokens.get(command.key);
        if (token !== undefined) {
          setImmediate(done, { type: 'error', error: isToken(command.key, token) });
          return;
        }
        return this.#timed(command, command.key, done);
      }
      case 'read':
        return this.#timed(command, command.key, done);
      case 'consult':
        return this.#timed(command, command.keys[0]!, done);
      default:
        return super.invoke(command, done);
    }
  }

  sizeOf(key: string): number {
    return this.#options.sizes.of(key);
  }

  onAdopted(key: string, listener: () => void): () => void {
    return this.#options.adoptions.add(key, listener);
  }

  async report(): Promise<RegisterReport> {
    const { status } = await this.ask({ type: 'status' }, 'status');
    const { node, standing, ready, cells, active, peers } = status;
    const layoutChange = layoutChangeIn(status);
    const { requests, writes, loopDelayMs } = this.instruments.metrics.report({ recent: 0 });
    return {
      node,
      ready,
      recovering: standing !== 'member',
      ...(layoutChange && { layoutChange }),
      cells,
      active,
      peers: peers.map(({ node, linked, knowsThis }) => ({ node, linked, knowsThis })),
      silences: this.instruments.silence.list(),
      performance: {
        operationsPerSecond: requests.perSecond,
        p50Ms: requests.p50Ms,
        p99Ms: requests.p99Ms,
        writes,
        loopDelayMs,
      },
    };
  }

  #timed(command: RegisterCommand, key: string, done: (result: RegisterResult) => void): void {
    const arrived = cachedNow();
    super.invoke(command, (result) => {
      const status = result.type === 'error' ? result.error.code : command.type;
      this.instruments.metrics.decided(key, status, cachedNow() - arrived);
      done(result);
    });
  }
}

function layoutChangeIn({ isSealed, isIncomplete }: RegisterStatus): RegisterReport['layoutChange'] {
  if (isSealed) return 'sealed';
  return isIncomplete ? 'copying' : undefined;
}

function isToken(key: string, token: string): SynodError {
  const name = JSON.stringify(token);
  return new SynodError('invalid_argument', `key ${JSON.stringify(key)} holds token ${name}: use the token service`);
}
