import { compareNatural, SynodError, type Failpoints as FailpointsPort, type Input, type Stepped } from '@synod/kernel';
import type { Failpoint, FailpointState } from '@synod/rpc/server';
import type { ServedProtocol } from './served-protocol.js';

const points = ['before-write', 'after-write', 'after-release'] as const;
type Point = (typeof points)[number];

/** Lists the failpoint names for these input types, such as `<type>:after-write`, in natural sort order. */
export function failpointNames(types: readonly string[]): readonly string[] {
  return types.flatMap((type) => points.map((point) => `${type}:${point}`)).sort(compareNatural);
}

/**
 * How often a failpoint was reached, and in `armed`, how many more hits it takes to kill the process (0: not armed).
 */
interface Counter {
  reached: number;
  armed: number;
}

/**
 * Kills the process at a chosen point, for crash tests: before a group of state machine steps is written, after that,
 * or after its outputs are released. A failpoint is named `<input type>:<point>`, and each step with such an input hits
 * it once. A group that writes nothing skips `after-write`.
 */
export class Failpoints<P extends ServedProtocol> implements FailpointsPort<P> {
  readonly #counters: ReadonlyMap<string, Counter>;
  readonly #kill: () => void;

  /** `types`: the message and command types that have failpoints. `kill` must not return. */
  constructor(types: readonly string[], kill: () => void) {
    this.#counters = new Map(failpointNames(types).map((name) => [name, { reached: 0, armed: 0 }]));
    this.#kill = kill;
  }

  reached(point: Point, group: readonly Stepped<P>[]): void {
    for (const { input } of group) {
      const counter = this.#counters.get(`${typeOf(input)}:${point}`);
      if (!counter) continue;
      counter.reached++;
      if (counter.armed > 0 && --counter.armed === 0) this.#kill();
    }
  }

  /**
   * Arms or disarms a failpoint. Throws `SynodError` `invalid_argument` if it does not exist, or is armed with `hits`
   * below 1.
   */
  set({ name, action, hits }: Failpoint): void {
    const counter = this.#counters.get(name);
    if (!counter) throw new SynodError('invalid_argument', this.#unknown(name));
    if (action === 'kill' && hits < 1)
      throw new SynodError('invalid_argument', `hits: must be at least 1, got ${hits}`);
    counter.armed = action === 'kill' ? hits : 0;
  }

  /** Arms a failpoint from a value of `--failpoint`, which is `name` or `name:hits`. Throws `SynodError` `config`. */
  arm(text: string): void {
    const [, name = text, hits = '1'] = /^(.*):(\d+)$/.exec(text) ?? [];
    if (!this.#counters.has(name)) throw new SynodError('config', `--failpoint: ${this.#unknown(name)}`);
    if (!(Number(hits) >= 1))
      throw new SynodError('config', `--failpoint: hits must be a number of at least 1, got ${hits}`);
    this.set({ name, action: 'kill', hits: Number(hits) });
  }

  states(): FailpointState[] {
    return [...this.#counters].map(([name, { reached, armed }]) => ({ name, reached, armed }));
  }

  #unknown(name: string): string {
    const [example] = this.#counters.keys();
    return `there is no failpoint ${JSON.stringify(name)}: write <type>:<point>, for example ${example}`;
  }
}

function typeOf<P extends ServedProtocol>(input: Input<P>): string | undefined {
  if (input.kind === 'deliver') return input.message.type;
  return input.kind === 'invoke' ? input.command.type : undefined;
}
