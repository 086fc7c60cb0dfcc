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

/** @internal The same for the fields of an argument, such as a transfer. `options` are those of the calls that take it. */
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
