import { SynodError } from '@synod/kernel';
import { Call } from './call.js';
import type { ClientCore } from '../client-core.js';
import type { ChangeOptions } from '../options.js';
import type { CommandRouting } from './traffic.js';

/** Converts a server's outcome into the result, or the error, that the caller gets. */
type View<Outcome, Result> = (outcome: Outcome) => Result | SynodError;

/** Runs one command and returns its result. Rejects with `SynodError`. */
export function ask<Command, Outcome, Result>(
  core: ClientCore,
  traffic: CommandRouting<Command, Outcome>,
  command: Command | SynodError,
  options: ChangeOptions,
  view: View<Outcome, Result>,
): Promise<Result> {
  if (command instanceof SynodError) return Promise.reject(command);
  return new Promise((resolve, reject) => {
    new SingleCall(core, traffic, options, view, resolve, reject).start([command]);
  });
}

/**
 * Runs several commands, and returns one result for each, in order. An error that is given in place of a command
 * becomes its result. Rejects with `SynodError` `invalid_argument` if the options are invalid.
 */
export function askMany<Command, Outcome, Result>(
  core: ClientCore,
  traffic: CommandRouting<Command, Outcome>,
  wanted: readonly (Command | SynodError)[],
  options: ChangeOptions,
  view: View<Outcome, Result>,
): Promise<(Result | SynodError)[]> {
  return new Promise((resolve) => {
    const results = new Array<Result | SynodError>(wanted.length);
    const commands: Command[] = [];
    /** For each command that is run, the index of its result in `results`. */
    const places: number[] = [];
    for (const [place, command] of wanted.entries()) {
      if (command instanceof SynodError) results[place] = command;
      else places[commands.push(command) - 1] = place;
    }
    let missing = commands.length;
    const ended = (number: number, result: Result | SynodError): void => {
      results[places[number]!] = result;
      if (--missing === 0) resolve(results);
    };
    if (missing === 0) resolve(results);
    new ManyCalls(core, traffic, options, view, ended).start(commands);
  });
}

/** The error for a response whose type does not match the request. The operation's outcome is then unknown. */
export function strange({ type }: { readonly type: string }): SynodError {
  return new SynodError('internal', `unexpected '${type}' response from the server`, { definite: false });
}

/** One operation, and the promise of its result. */
class SingleCall<Command, Outcome, Result> extends Call<Command, Outcome> {
  readonly #view: View<Outcome, Result>;
  readonly #resolve: (result: Result) => void;
  readonly #reject: (error: SynodError) => void;

  constructor(
    core: ClientCore,
    traffic: CommandRouting<Command, Outcome>,
    options: ChangeOptions,
    view: View<Outcome, Result>,
    resolve: (result: Result) => void,
    reject: (error: SynodError) => void,
  ) {
    super(core, traffic, options);
    this.#view = view;
    this.#resolve = resolve;
    this.#reject = reject;
  }

  protected ended(_: number, outcome: Outcome | SynodError): void {
    const result = seen(outcome, this.#view);
    if (result instanceof SynodError) this.#reject(result);
    else this.#resolve(result);
  }
}

/** Several operations, whose results are reported one by one. */
class ManyCalls<Command, Outcome, Result> extends Call<Command, Outcome> {
  readonly #view: View<Outcome, Result>;
  readonly #onResult: (number: number, result: Result | SynodError) => void;

  constructor(
    core: ClientCore,
    traffic: CommandRouting<Command, Outcome>,
    options: ChangeOptions,
    view: View<Outcome, Result>,
    onResult: (number: number, result: Result | SynodError) => void,
  ) {
    super(core, traffic, options);
    this.#view = view;
    this.#onResult = onResult;
  }

  protected ended(number: number, outcome: Outcome | SynodError): void {
    this.#onResult(number, seen(outcome, this.#view));
  }
}

function seen<Outcome, Result>(outcome: Outcome | SynodError, view: View<Outcome, Result>): Result | SynodError {
  return outcome instanceof SynodError ? outcome : view(outcome);
}
