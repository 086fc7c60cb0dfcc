/**
 * Returns a copy that is `times` as long, padded with zeros. Untouched memory costs nothing, so it grows in large
 * steps.
 */
export function growArray<Numbers extends Uint8Array | Int32Array | Uint32Array | Float64Array>(
  numbers: Numbers,
  times = 4,
): Numbers {
  const longer = new (numbers.constructor as new (length: number) => Numbers)(times * numbers.length);
  longer.set(numbers);
  return longer;
}
