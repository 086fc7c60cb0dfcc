/**
 * Converts a value to JSON like `JSON.stringify`, but accepts `bigint` without losing digits: values within ±(2^53-1)
 * become numbers, and all others decimal strings.
 *
 * @param space - The number of spaces to indent by. By default the result is one line.
 * @throws `TypeError` if the value contains a cycle.
 */
export function toJson(value: unknown, space?: number): string {
  return JSON.stringify(value, (_key, item: unknown) => (typeof item === 'bigint' ? exact(item) : item), space);
}

function exact(value: bigint): number | string {
  return value >= -maxSafe && value <= maxSafe ? Number(value) : value.toString();
}

const maxSafe = BigInt(Number.MAX_SAFE_INTEGER);
