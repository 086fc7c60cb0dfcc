import { nearestName } from './edit-distance.js';

/** The names of all options of `Options`; the compiler refuses a table that lacks one. */
export type OptionNames<Options> = Readonly<Record<keyof Options, true>>;

/**
 * Makes a check that passes a warning with the code `SYNOD_UNKNOWN_OPTION` to `sink` (the process) for each option that
 * `method` does not know, once per option name. An option whose value is `undefined` counts as absent.
 */
export function unknownOptionCheck(sink: { emitWarning(message: string, options: { code: string }): void }) {
  const warned = new Set<string>();
  return (method: string, options: unknown, known: Readonly<Record<string, true>>): void => {
    if (typeof options !== 'object' || options === null) return;
    for (const name in options) {
      if (known[name] === true || warned.has(name) || (options as Record<string, unknown>)[name] === undefined)
        continue;
      warned.add(name);
      const nearest = nearestName(name, Object.keys(known));
      const message = `${method}: unknown option ${JSON.stringify(name)} is ignored; the nearest known option is "${nearest}"`;
      sink.emitWarning(message, { code: 'SYNOD_UNKNOWN_OPTION' });
    }
  };
}
