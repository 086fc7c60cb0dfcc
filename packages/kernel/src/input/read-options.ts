/**
 * What a function accepts as its options: `O`, where `tls` may also be `false`, or an object that lacks the options
 * `Added`. The first release did not know those, so a program may have settings of its own under their names.
 */
export type GivenOptions<O extends { readonly tls?: unknown }, Added extends keyof O> =
  | (Omit<O, 'tls'> & { readonly tls?: O['tls'] | false })
  | Omit<O, Added>;

/**
 * Copies options into a plain object, which is safe to spread. A spread alone would lose getters and inherited members.
 *
 * @param names - The options to read wherever they are defined. Of all others, only own properties are copied.
 * @param callbacks - The options that are functions; they are bound to `options`. Under any other name, a method of a
 *   class is not an option.
 */
export function readOptions<O>(options: O, names: Readonly<Record<string, true>>, ...callbacks: readonly string[]): O {
  const copy: Record<string, unknown> = { ...(options as object) };
  for (const name of Object.keys(names)) {
    const value = name in copy ? copy[name] : (options as Record<string, unknown> | undefined)?.[name];
    if (typeof value === 'function' && callbacks.includes(name)) copy[name] = value.bind(options);
    else if (value !== undefined && !isMethod(options, name)) copy[name] = value;
  }
  return copy as O;
}

function isMethod(object: unknown, name: string): boolean {
  if (object === null) return false;
  const member = Object.getOwnPropertyDescriptor(object, name);
  if (!member) return isMethod(Object.getPrototypeOf(object), name);
  return typeof member.value === 'function' && !member.enumerable;
}
