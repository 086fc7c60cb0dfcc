// Wraps `v8.serialize` and `v8.deserialize` for bytes that another runtime may have to read.
//
// Node and Deno write V8's format, whose header holds a version. Bun writes the format of JavaScriptCore. Neither
// engine reads the other's, and neither reads a version above its own.
import { isUint8Array } from 'node:util/types';
import { deserialize, serialize } from 'node:v8';
import { HaltError } from '../halt-error.js';
import { withStacksBeforeCauses } from './error-order.js';

/** Version 15 of V8's format, which every supported Node and Deno reads. */
export const portableHeader: Uint8Array = Uint8Array.of(0xff, 15);
/** Bun puts this before a value that holds a Buffer. */
const bunEnvelope = Buffer.from('\xffBUN', 'latin1');
/** Without `bunEnvelope`, Bun's bytes begin with the version of JavaScriptCore's format, which is in this range. */
const javaScriptCoreVersions = { least: 12, most: 31 };
/** Matches the error messages that V8 and Bun throw for a header that they cannot read. */
const refusedHeader = /^Unable to deserialize (cloned data due to invalid or unsupported version|data)\.$/;

interface Header {
  readonly engine: 'V8' | 'JavaScriptCore';
  readonly version: number;
}

/**
 * Like `v8.serialize`, but gives V8's format the header of version 15. Version 16 differs only for buffers of 4 GiB or
 * more.
 */
export function serializePortably(value: unknown): Buffer {
  const bytes = serialize(value);
  if (isPortable(bytes)) bytes.set(portableHeader);
  return bytes;
}

/** Whether Node can read this kind of serialized value. */
export function isPortable(bytes: Uint8Array): boolean {
  return headerOf(bytes)?.engine === 'V8';
}

/** Like `v8.deserialize`, but later versions of Node can also read `Error` objects that Node 20 has serialized. */
export function deserializePortably(bytes: Uint8Array): unknown {
  try {
    return deserialize(bytes);
  } catch (error) {
    const reordered = isPortable(bytes) ? withStacksBeforeCauses(bytes) : undefined;
    if (!reordered) throw error;
    return deserialize(reordered);
  }
}

/** Like `deserializePortably`, but throws a `HaltError` for the format of another engine, or of a newer version. */
export function deserializeOrHalt(bytes: Uint8Array): unknown {
  try {
    return deserializePortably(bytes);
  } catch (error) {
    throw haltIfForeign(bytes, error) ?? error;
  }
}

/**
 * Returns a `HaltError` if an application's codec has failed because its own call of `v8.deserialize` refused the
 * format of another runtime. Returns undefined for any other error.
 */
export function haltForRefusedHeader(bytes: Uint8Array, error: unknown): HaltError | undefined {
  const isRefusal = refusedHeader.test(String((error as Error | undefined)?.message));
  return isRefusal ? haltIfForeign(bytes, error) : undefined;
}

/**
 * Returns a `HaltError` if the bytes are in the format of another engine, or of a newer version. Other servers can read
 * them, so if the failure counted as the command's outcome, only this server would skip it, and diverge.
 */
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

/** Reads the engine and the format version. Undefined if the bytes do not begin like either engine's header. */
function headerOf(bytes: Uint8Array): Header | undefined {
  // A program can pass anything to `structuredCodec.decode`.
  if (!isUint8Array(bytes)) return undefined;
  const hasEnvelope = bunEnvelope.every((byte, at) => bytes[at] === byte);
  // Skip Bun's envelope, if there is one, and the byte after it, which is the envelope's own version.
  const first = bytes[hasEnvelope ? bunEnvelope.length + 1 : 0] ?? 0;
  const second = bytes[1] ?? 0;
  // V8's header is 0xff and then the version as a varint. All versions so far are below 128, and so take one byte.
  if (first === portableHeader[0] && second < 0x80) return { engine: 'V8', version: second };
  const isJavaScriptCore = first >= javaScriptCoreVersions.least && first <= javaScriptCoreVersions.most;
  return isJavaScriptCore ? { engine: 'JavaScriptCore', version: first } : undefined;
}
