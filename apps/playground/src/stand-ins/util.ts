// Stands in for `node:util`, which only words the refusal of a malformed history or command.
export function inspect(value: unknown): string {
  return JSON.stringify(value);
}
