// Uses of the types of 0.12.0. This file is only compiled.
import type { RegisterOperator } from '@synod/cli';
import { connect } from '@synod/client';

// The menu's `create` and `drop` take the same options as its `read` and `write`.
export async function recreate(operator: RegisterOperator, id: string, signal: AbortSignal): Promise<string[]> {
  const onProgress = (line: string): void => console.error(line);
  const dropped = await operator.drop(id, { signal, onProgress });
  const created = await operator.create(id, { signal, onProgress });
  return [dropped.kind, created.kind];
}

// A program stops its watch at the warning that no replica of the register can be reached.
const stopping = new AbortController();
process.on('warning', (warning) => {
  if ('code' in warning && warning.code === 'SYNOD_REGISTER_UNREACHABLE') stopping.abort();
});

const client = connect('127.0.0.1:7001');
export const colours: string[] = [];
for await (const { value } of client.register('config/colour').watch({ signal: stopping.signal })) {
  if (value) colours.push(Buffer.from(value).toString());
}
client.close();
