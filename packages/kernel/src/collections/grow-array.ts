/** A copy so many times as long, the rest zeros. Memory costs when it is first written to: so copies do, and room does not. */
export function growArray<Numbers extends Uint8Array | Int32Array | Uint32Array | Float64Array>(
  numbers: Numbers,
  times = 4,
): Numbers {
  const longer = new (numbers.constructor as new (length: number) => Numbers)(times * numbers.length);
  longer.set(numbers);
  return longer;
}
