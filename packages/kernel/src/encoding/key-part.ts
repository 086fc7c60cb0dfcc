const needsNoEscape = /^[\w.-]*$/;

/**
 * A name as a part of a key of storage, ASCII without a slash: what `encodeURIComponent` makes of it, which takes V8 long even
 * where it changes nothing.
 */
export function keyPart(name: string): string {
  return needsNoEscape.test(name) ? name : encodeURIComponent(name);
}
