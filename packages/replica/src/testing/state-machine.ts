import { inspect } from 'node:util';
import { SynodError } from '@synod/kernel';
import { checkStateMachine } from '../check-options.js';
import type { ExactOptions, ReplicaOptions } from '../options.js';

/** One instance of your state machine: the options `apply`, `snapshot` and `restore` of `startReplica`. */
export type StateMachine<Command = never, Result = unknown> = Pick<
  ExactOptions<Command, Result>,
  'apply' | 'snapshot' | 'restore'
>;

/** The commands that a state machine applies. */
export type CommandOf<M> = M extends { apply(command: infer Command, ...rest: never[]): unknown } ? Command : never;

/** What a state machine's `apply` returns. */
export type ResultOf<M extends StateMachine> = ReturnType<M['apply']>;

/** Calls the user's factory, and checks what it returned together with the options that go with it. */
export function createMachine<M extends StateMachine, Command>(
  options: { readonly machine: (id: string) => M } & Pick<ReplicaOptions<Command, unknown>, 'codec' | 'snapshotEvery'>,
  id: string,
): M {
  const must = 'be a function that returns a new object with `apply`';
  demand(typeof options.machine === 'function', 'machine', must, options.machine);
  const machine = options.machine(id);
  demand(typeof machine === 'object' && typeof machine?.apply === 'function', 'machine', must, machine);
  const { codec, snapshotEvery } = options;
  checkStateMachine({ ...bound(machine), codec, snapshotEvery });
  return machine;
}

/** The machine's functions, bound to it, so that it may be an instance of a class. */
export function bound<Command>(machine: StateMachine): StateMachine<Command> {
  const names = ['apply', 'snapshot', 'restore'] as const;
  const bind = (value: unknown): unknown => (typeof value === 'function' ? value.bind(machine) : value);
  return Object.fromEntries(names.map((name) => [name, bind(machine[name])])) as StateMachine<Command>;
}

/** Throws `SynodError` `config` unless `holds`. */
export function demand(holds: boolean, option: string, must: string, value: unknown): void {
  if (!holds)
    throw new SynodError('config', `${option}: must ${must}, got ${inspect(value, { breakLength: Infinity })}`);
}

export function isCount(value: unknown, minimum = 1): value is number {
  return Number.isSafeInteger(value) && (value as number) >= minimum;
}
