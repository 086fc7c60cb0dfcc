import type { NodeId } from '@synod/kernel';
import type { Facts } from './facts.js';
import type { ArgumentKind, System } from './known-names.js';
import type { Operator } from './operator.js';
import type { SearchControl } from './search-control.js';

export interface Argument {
  readonly kind: ArgumentKind;
  /** As in the menu: `<server> or all`. */
  readonly shown: string;
  /** The argument accepts `all`. */
  readonly all?: boolean;
  /** It can be left out. */
  readonly optional?: boolean;
  /** @internal It may name a token that does not exist yet, if the menu can add one. */
  readonly mayBeNew?: boolean;
}

/** One command of the menu. All front ends share one table of these. */
export interface Command {
  /** Its number in the menu, if it has one. */
  readonly number: number | undefined;
  readonly name: string;
  /** The system that must be running; undefined if either will do. */
  readonly of: System | undefined;
  readonly arguments: readonly Argument[];
  readonly summary: string;
  /** Returns why the command cannot be used here with any arguments, or undefined if it can. */
  unavailable?(operator: Operator): string | undefined;
  /**
   * Previews in one line what the command would do now. Throws `SynodError` if it is certain to be refused. `values`
   * has one entry for each argument: the name as configured, or undefined if it was omitted.
   */
  forecast(operator: Operator, values: readonly (string | undefined)[]): string;
  /** Runs the command. */
  run(operator: Operator, values: readonly (string | undefined)[], options: CommandOptions): Promise<Facts>;
}

export interface CommandOptions {
  /** Print the result as JSON. `Performance` then lists all recorded requests. */
  readonly json: boolean;
  /** @internal */
  readonly search?: SearchControl | undefined;
}

type ValuesOf<Arguments extends readonly Argument[]> = {
  readonly [I in keyof Arguments]: Arguments[I] extends { readonly optional: true } ? string | undefined : string;
};

/** Defines a command, and infers the types of its values from its arguments. */
export function command<const Arguments extends readonly Argument[]>(
  row: Omit<Command, 'arguments' | 'forecast' | 'run'> & {
    readonly arguments: Arguments;
    forecast(operator: Operator, values: ValuesOf<Arguments>): string;
    run(operator: Operator, values: ValuesOf<Arguments>, options: CommandOptions): Promise<Facts>;
  },
): Command {
  return row;
}

/** Expands `all` to every server or account. */
export function each(target: string, all: readonly NodeId[]): readonly NodeId[] {
  return target === 'all' ? all : [target];
}

/** `PrintLog <server> or all` */
export function usage({ name, arguments: expected }: Pick<Command, 'name' | 'arguments'>): string {
  return [name, ...expected.map(({ shown }) => shown)].join(' ');
}
