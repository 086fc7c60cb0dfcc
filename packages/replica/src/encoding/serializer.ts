// The runtime's serializer for whole objects, made fit for bytes that another runtime may have to read.
//
// Node and Deno write V8's format, whose header holds a version. Bun writes the format of JavaScriptCore. Neither engine
// reads the other's, and neither reads a version above its own.
import { isUint8Array } from 'node:util/types';
import { deserialize, serialize } from 'node:v8';
import { HaltError } from '../halt-error.js';
import { withStacksBeforeCauses } from './error-order.js';

/** Version 15 of V8's format, which every supported Node and Deno reads. */
export const portableHeader: Uint8Array = Uint8Array.of(0xff, 15);
/** Bun puts this before a value that holds a Buffer. */
const bunEnvelope = Buffer.from('\xffBUN', 'latin1');
/** Any other value of Bun begins with the version of JavaScriptCore's format, in this range. */
const javaScriptCoreVersions = { least: 12, most: 31 };
/** What V8 and Bun say of a header that they cannot read. */
const refusedHeader = /^Unable to deserialize (cloned data due to invalid or unsupported version|data)\.$/;

interface Header {
  readonly engine: 'V8' | 'JavaScriptCore';
  readonly version: number;
}

/** Like `v8.serialize`, but with the header of version 15. Version 16 differs only for buffers of 4 GiB or more. */
export function serializePortably(value: unknown): Buffer {
  const bytes = serialize(value);
  if (isPortable(bytes)) bytes.set(portableHeader);
  return bytes;
}

/** Whether Node can read this kind of serialized value. */
export function isPortable(bytes: Uint8Array): boolean {
  return headerOf(bytes)?.engine === 'V8';
}

/** Like `v8.deserialize`, but it reads the errors of Node 20 on every version. */
export function deserializePortably(bytes: Uint8Array): unknown {
  try {
    return deserialize(bytes);
  } catch (error) {
    const reordered = isPortable(bytes) ? withStacksBeforeCauses(bytes) : undefined;
    if (!reordered) throw error;
    return deserialize(reordered);
  }
}

/** Like `deserializePortably`, but throws a `HaltError` for the bytes of a runtime that this one cannot follow. */
export function deserializeOrHalt(bytes: Uint8Array): unknown {
  try {
    return deserializePortably(bytes);
  } catch (error) {
    throw haltIfForeign(bytes, error) ?? error;
  }
}

/** The halt for a codec that has called `v8.deserialize` itself, if that has refused the header of another runtime. */
export function haltForRefusedHeader(bytes: Uint8Array, error: unknown): HaltError | undefined {
  const isRefusal = refusedHeader.test(String((error as Error | undefined)?.message));
  return isRefusal ? haltIfForeign(bytes, error) : undefined;
}

/** Other servers can read such bytes. If the failure counted as an outcome, only this one would skip the command. */
function haltIfForeign(bytes: Uint8Array, cause: unknown): HaltError | undefined {
  const header = headerOf(bytes);
  if (!header) return undefined;
  const own = headerOf(serialize(null));
  const isReadable = header.engine === own?.engine && header.version <= own.version;
  if (isReadable) return undefined;
  const problem = `this runtime cannot read version ${header.version} of the serializer format of ${header.engine}`;
  const writer = header.engine === 'V8' ? 'a version of Node or Deno' : 'a version of Bun';
  return new HaltError(`${problem}, so the server needs ${writer} that can`, { cause });
}

/** Undefined if no known serializer has written these bytes. */
function headerOf(bytes: Uint8Array): Header | undefined {
  // A program can pass anything to `structuredCodec.decode`.
  if (!isUint8Array(bytes)) return undefined;
  const hasEnvelope = bunEnvelope.every((byte, at) => bytes[at] === byte);
  // The envelope has a version of its own, in one byte.
  const first = bytes[hasEnvelope ? bunEnvelope.length + 1 : 0] ?? 0;
  const second = bytes[1] ?? 0;
  // V8's version is a varint, and far from needing a second byte.
  if (first === portableHeader[0] && second < 0x80) return { engine: 'V8', version: second };
  const isJavaScriptCore = first >= javaScriptCoreVersions.least && first <= javaScriptCoreVersions.most;
  return isJavaScriptCore ? { engine: 'JavaScriptCore', version: first } : undefined;
}
