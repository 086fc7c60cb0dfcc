// A program may hold several copies of Synod, as when each route of a web framework is a bundle, and pass clients, entries
// and errors between them. Copies of different releases share the keys below, so a key must change with its value's shape.

type Class = abstract new (...args: never[]) => object;

/** Makes `instanceof` also accept the objects of the same class from another copy. Subclasses keep the usual test. */
export function recognizeAcrossCopies(recognized: Class, name: string): void {
  const brand = Symbol.for(`synod.class.${name}`);
  Object.defineProperty(recognized.prototype, brand, { value: true });
  Object.defineProperty(recognized, Symbol.hasInstance, {
    configurable: true,
    value(this: Class, candidate: unknown): boolean {
      if (this !== recognized) return Function.prototype[Symbol.hasInstance].call(this, candidate);
      return typeof candidate === 'object' && candidate !== null && brand in candidate;
    },
  });
}

/** The one `WeakMap` that all copies know by this name. */
export function weakMapOfAllCopies<Key extends object, Value>(name: string): WeakMap<Key, Value> {
  const key = Symbol.for(`synod.map.${name}`);
  if (!(key in globalThis)) Object.defineProperty(globalThis, key, { value: new WeakMap(), configurable: true });
  return Reflect.get(globalThis, key) as WeakMap<Key, Value>;
}
