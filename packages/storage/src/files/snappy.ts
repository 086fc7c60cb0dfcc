import { Cursor } from './cursor.js';
import { Damage } from './damage.js';

/**
 * Undoes Snappy compression (google/snappy, format_description.txt). Malformed input throws `Damage`, or `RangeError`
 * if the stated length cannot be allocated or a literal overruns it.
 */
export function unsnappy(compressed: Uint8Array): Uint8Array {
  const input = new Cursor(compressed);
  const output = new Uint8Array(input.varint());
  let length = 0;
  while (!input.atEnd) {
    const tag = input.byte();
    if ((tag & 3) === 0) {
      const literal = input.take(1 + (tag < 240 ? tag >> 2 : littleEndian(input.take((tag >> 2) - 59))));
      output.set(literal, length);
      length += literal.length;
      continue;
    }
    const copied = (tag & 3) === 1 ? 4 + ((tag >> 2) & 7) : 1 + (tag >> 2);
    const distance =
      (tag & 3) === 1 ? ((tag >> 5) << 8) | input.byte() : littleEndian(input.take((tag & 3) === 2 ? 2 : 4));
    if (distance === 0 || distance > length) throw new Damage('a copy refers to data before the start');
    // The copy goes byte by byte, because its source may overlap the bytes that it is producing.
    for (const end = length + copied; length < end; length++) output[length] = output[length - distance]!;
  }
  if (length !== output.length) throw new Damage('the uncompressed length does not match the header');
  return output;
}

function littleEndian(bytes: Uint8Array): number {
  return bytes.reduceRight((value, byte) => value * 256 + byte, 0);
}
