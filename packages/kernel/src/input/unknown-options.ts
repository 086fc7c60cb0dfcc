import { showArgument } from './arguments.js';
import { nearestName } from './edit-distance.js';

/** The names of all options of `Options`; the compiler refuses a table that lacks one. */
export type OptionNames<Options> = Readonly<Record<keyof Options, true>>;

type Names = Readonly<Record<string, true>>;

/** The process. */
interface WarningSink {
  emitWarning(message: string, options: { code: string }): void;
}

/**
 * Makes a check that passes a warning with the code `SYNOD_UNKNOWN_OPTION` to `sink` (the process) for each option that
 * `method` does not know, once per option name. An option whose value is `undefined` counts as absent.
 */
export function unknownOptionCheck(sink: { emitWarning(message: string, options: { code: string }): void }) {
  return unknownNameCheck(sink, 'option', (name, known) => `the nearest known option is "${nearestName(name, known)}"`);
}

/** The values of the options that have only a few, by the option's name. */
type OptionValues = Readonly<Record<string, readonly unknown[]>>;

/** A program may pass values from its input, so they cannot all be remembered. */
const mostValueWarnings = 100;

/**
 * @internal Makes a check like that of `unknownOptionCheck`, which also warns of options that are no object, and of an unknown
 * value. Such a value keeps the meaning that it has always had, because programs may rely on it.
 */
export function wrongOptionCheck(sink: WarningSink, values: OptionValues) {
  const warnOfNames = unknownOptionCheck(sink);
  const listed = Object.entries(values);
  const warned = new Set<string>();
  const warnOnce = (message: string): void => {
    if (warned.has(message) || warned.size >= mostValueWarnings) return;
    warned.add(message);
    sink.emitWarning(message, { code: 'SYNOD_UNKNOWN_OPTION' });
  };
  return (method: string, options: unknown, known: Names): void => {
    if (options === undefined || options === null) return;
    if (typeof options !== 'object') {
      // A number is not shown, because `keys.map(kv.get, kv)` passes every index.
      const shown = typeof options === 'number' ? 'a number' : showArgument(options);
      return warnOnce(
        `${method}: ${shown} is ignored; the options are an object with ${Object.keys(known).join(', ')}`,
      );
    }
    warnOfNames(method, options, known);
    for (const [name, allowed] of listed) {
      const value = known[name] === true ? (options as Record<string, unknown>)[name] : undefined;
      if (value === undefined || allowed.includes(value)) continue;
      const advice = `the known values are ${allowed.map(showArgument).join(' and ')}`;
      warnOnce(`${method}: unknown value ${showArgument(value)} of the option "${name}"; ${advice}`);
    }
  };
}

/** @internal The values of these options are `true` and `false`. */
export function booleanOptions(...names: readonly string[]): OptionValues {
  return Object.fromEntries(names.map((name) => [name, [true, false]]));
}

/** @internal Like `unknownOptionCheck`, for the fields of an argument, such as a transfer. `options` are those of the calls that take it. */
export function unknownFieldCheck(sink: WarningSink, options: Names) {
  return unknownNameCheck(sink, 'field', (name, known) =>
    options[name] === true ? 'it belongs in the options of the call' : `the known fields are ${known.join(', ')}`,
  );
}

function unknownNameCheck(sink: WarningSink, noun: string, adviceFor: (name: string, known: string[]) => string) {
  const warned = new Set<string>();
  return (method: string, options: unknown, known: Readonly<Record<string, true>>): void => {
    if (typeof options !== 'object' || options === null) return;
    for (const name in options) {
      if (known[name] === true || warned.has(name) || (options as Record<string, unknown>)[name] === undefined)
        continue;
      warned.add(name);
      const advice = adviceFor(name, Object.keys(known));
      const message = `${method}: unknown ${noun} ${JSON.stringify(name)} is ignored; ${advice}`;
      sink.emitWarning(message, { code: 'SYNOD_UNKNOWN_OPTION' });
    }
  };
}
