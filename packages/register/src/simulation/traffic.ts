// What the messages of the registers carry, for simulated links with a limited bandwidth.
import type { Payload } from '@synod/simulator/internal/slow-links';
import type { RegisterMessage, RequestId } from '../messages.js';
import type { Cell } from '../replica/cell.js';

/** The keys that get large values. Each has the replica set of the key that its name begins with. */
export const largeKeys = ['one/large', 'any/large', 'any/larger', 'part/large'];

export function payloadsOf(message: RegisterMessage): Payload[] {
  switch (message.type) {
    case 'write':
    case 'value': {
      const { incarnation, items } = message;
      return items.flatMap(({ key, cell, number }) => payloadsIn(key, cell, { incarnation, number }));
    }
    case 'page':
      return message.cells.flatMap(({ key, cell }) => payloadsIn(key, cell, message.request));
    default:
      return [];
  }
}

function payloadsIn(key: string, cell: Cell | undefined, { incarnation, number }: RequestId): Payload[] {
  if (!cell?.value) return [];
  const name = `${key} (${cell.counter} ${cell.writer})`;
  return [{ name, bytes: cell.value.length, request: `${incarnation} ${number}` }];
}

/** The key whose replica set a key has: `any` for `any/large`. */
export function prefixOf(key: string): string {
  return key.split('/')[0]!;
}

/** Encodes a text, followed by zeros up to this size. */
export function padded(text: string, bytes: number): Uint8Array {
  const value = new Uint8Array(Math.max(text.length, bytes));
  new TextEncoder().encodeInto(text, value);
  return value;
}

/** The bytes of the text in a value that `padded` has made. */
export function unpadded(value: Uint8Array): Buffer {
  const end = value.indexOf(0);
  return Buffer.from(end < 0 ? value : value.subarray(0, end));
}
