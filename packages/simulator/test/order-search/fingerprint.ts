// Writes out the state of a machine, or a message, as text, so that equal states can be recognised. It sees private fields only
// in a machine that `loadWithOpenFields` has loaded, and it never sees the variables of a closure.

/** @param ignoredClasses - The names of classes whose objects are left out. */
export function fingerprint(root: unknown, ignoredClasses: readonly string[] = []): string {
  /** An object of a class is written once, and from then on named by its number. */
  const numbers = new Map<object, number>();
  /** Plain objects are written by their content, unless they contain themselves. */
  const enclosing: object[] = [];
  let text = '';

  function write(value: unknown): void {
    if (typeof value === 'object' && value !== null) writeObject(value);
    else if (typeof value === 'string') text += `"${value}",`;
    else if (typeof value === 'function' || value === undefined) text += ',';
    else text += `${value as number},`;
  }

  function writeObject(object: object): void {
    text += '(';
    if (ArrayBuffer.isView(object)) text += (object as Uint8Array).join();
    else if (Array.isArray(object) || object instanceof Map || object instanceof Set) writeItems(object);
    else if (object.constructor === Object) writeFields(object as Record<string, unknown>);
    else writeInstance(object);
    text += ')';
  }

  function writeItems(items: Iterable<unknown>): void {
    for (const item of items) write(item);
  }

  function writeFields(object: Record<string, unknown>): void {
    if (enclosing.includes(object)) {
      text += `^${enclosing.indexOf(object)}`;
      return;
    }
    enclosing.push(object);
    for (const name in object) {
      text += name;
      write(object[name]);
    }
    enclosing.pop();
  }

  function writeInstance(instance: object): void {
    const { name } = instance.constructor;
    if (ignoredClasses.includes(name)) return;
    if (numbers.has(instance)) {
      text += `@${numbers.get(instance)}`;
      return;
    }
    numbers.set(instance, numbers.size);
    text += name;
    writeItems(Object.values(instance));
  }

  write(root);
  return text;
}
