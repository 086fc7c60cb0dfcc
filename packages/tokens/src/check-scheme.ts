import { addressPattern, quote, type FieldPath } from '@synod/cluster';
import { compareNatural, SynodError, type NodeId } from '@synod/kernel';
import { fieldsOf } from '@synod/kernel/internal/error-fields';
import { parseDomain, type Domain } from './domain.js';
import type { TokenConfig } from './scheme.js';
import { checkId, checkName } from './token.js';

/** Makes the error that says what is wrong with a field. */
export type Refuse = (path: FieldPath, what: string) => Error;

/** What each field may be called in a file, after `foldKey`; the first name is the usual one. */
const spellings = {
  token: ['token', 'id', 'tokenid'],
  writer: ['writer', 'writers', 'writernode'],
  readers: ['readers', 'reader', 'readernodes'],
  name: ['name'],
  domain: ['domain'],
  low: ['low'],
  mid: ['mid'],
  high: ['high'],
} as const;

/** Keys for what the servers compute themselves. A scheme may have them, and they are ignored. */
export const derivedKeys: readonly string[] = ['state', 'timestamp', 'partial', 'final', 'partialvalue', 'finalvalue'];

/** The form in which keys are compared: `Token_ID`, `tokenId` and `token-id` are one key. */
export function foldKey(key: string): string {
  return key.toLowerCase().replace(/[-_ ]/g, '');
}

export function isMapping(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** The field that a key names, if any. */
export function fieldOf(key: string): Field | undefined {
  const folded = foldKey(key);
  return fieldNames.find((name) => spellings[name].some((spelling) => spelling === folded));
}

type Field = keyof typeof spellings;
type Fields = Readonly<Partial<Record<Field, { readonly path: FieldPath; readonly value: unknown }>>>;

/** Makes a token of one item of a scheme, whose scalars are their source text. `key` is its id unless it has one. */
export function checkToken(item: unknown, path: FieldPath, refuse: Refuse, key?: string): TokenConfig {
  const fields = { ...(key !== undefined && { token: { path, value: key } }), ...readFields(item, path, refuse) };
  const id = readText(fields, 'token', path, '101', refuse, checkId);
  const { path: at = [...path, 'writer'], value } = fields.writer ?? {};
  const writer = readAccessPoint(Array.isArray(value) && value.length === 1 ? value[0] : value, at, refuse);
  const replicas = [...new Set([writer, ...readReaders(fields, path, refuse)])].sort(compareNatural);
  return { id, writer, replicas, initial: readInitial(fields, path, refuse) };
}

function readFields(item: unknown, path: FieldPath, refuse: Refuse): Fields {
  const known = 'known keys are token, writer, readers, name, domain';
  if (!isMapping(item)) throw refuse(path, `is not a mapping: ${known}`);
  const fields: Partial<Record<Field, { path: FieldPath; value: unknown }>> = {};
  for (const [key, value] of Object.entries(item)) {
    if (derivedKeys.includes(foldKey(key))) continue;
    // An empty `token:` may head the fields of a token, its id among them.
    if (
      foldKey(key) === 'token' &&
      value === '' &&
      Object.keys(item).some((other) => other !== key && fieldOf(other) === 'token')
    )
      continue;
    const field = fieldOf(key);
    if (!field) throw refuse(path, `unknown key ${quote(key)}: ${known}`);
    if (fields[field]) throw refuse([...path, key], `duplicates ${field}: use only one of them`);
    fields[field] = { path: [...path, key], value };
  }
  return fields;
}

const fieldNames = Object.keys(spellings) as Field[];

function readText(
  fields: Fields,
  field: Field,
  path: FieldPath,
  example: string,
  refuse: Refuse,
  check: (text: string) => void,
): string {
  const { path: at = [...path, field], value } = fields[field] ?? {};
  if (value === undefined) throw refuse(at, `is missing, for example ${example}`);
  if (typeof value !== 'string') throw refuse(at, `is not text, for example ${example}`);
  return asConfig(at, refuse, () => {
    check(value);
    return value;
  });
}

function readReaders(fields: Fields, path: FieldPath, refuse: Refuse): NodeId[] {
  const { path: at = [...path, 'readers'], value } = fields.readers ?? {};
  const example = 'for example ["127.0.0.1:7002", "127.0.0.1:7003"]';
  if (value === undefined || value === '') throw refuse(at, `is missing, ${example}`);
  const readSeveral = (written: unknown, place: FieldPath): NodeId[] => {
    const readers = typeof written === 'string' ? (written.match(/[^\s,;]+/g) ?? [written]) : [written];
    return readers.map((reader) => readAccessPoint(reader, place, refuse));
  };
  if (typeof value === 'string') return readSeveral(value, at);
  if (!Array.isArray(value)) throw refuse(at, `is not a list, ${example}`);
  return value.flatMap((reader, i) => readSeveral(reader, [...at, i]));
}

/** An access point is `host:port`, or a mapping of `host` (or `ip`, `address`) and `port`. */
function readAccessPoint(written: unknown, path: FieldPath, refuse: Refuse): NodeId {
  const [host, port] =
    ['host', 'ip', 'address'].map((key) => valuesOf(written, [key, 'port'])).find((pair) => pair.length > 0) ?? [];
  const value = typeof host === 'string' && typeof port === 'string' ? `${host}:${port}` : written;
  if (value === undefined) throw refuse(path, 'is missing, for example 127.0.0.1:7001');
  if (typeof value === 'string' && addressPattern.test(value)) return value;
  throw refuse(
    path,
    `${typeof value === 'string' ? `${quote(value)} ` : ''}is not host:port, for example 127.0.0.1:7001`,
  );
}

function readInitial(fields: Fields, path: FieldPath, refuse: Refuse): TokenConfig['initial'] {
  if (!fields.name && !fields.domain && !fields.low && !fields.mid && !fields.high) return undefined;
  const name = readText(fields, 'name', path, 'abc', refuse, checkName);
  return { name, domain: readDomain(fields, path, refuse) };
}

function readDomain(fields: Fields, path: FieldPath, refuse: Refuse): Domain {
  const bounds = [fields.low, fields.mid, fields.high];
  const bound = bounds.find((one) => one !== undefined);
  if (bound && fields.domain) throw refuse(bound.path, 'duplicates a part of domain: use only one of them');
  const { path: at = [...path, 'domain'], value = bound && bounds.map((one) => one?.value) } = fields.domain ?? {};
  if (value === undefined) throw refuse(at, 'is missing, for example [1, 5, 25]');
  const [low, mid, high, ...more] = Array.isArray(value)
    ? (value as unknown[])
    : valuesOf(value, ['low', 'mid', 'high']);
  if (typeof low !== 'string' || typeof mid !== 'string' || typeof high !== 'string' || more.length > 0) {
    throw refuse(at, 'is not [low, mid, high], for example [1, 5, 25]');
  }
  return asConfig(at, refuse, () => parseDomain(low, mid, high));
}

/** The values of a mapping that has exactly these keys, in their order; otherwise none. */
function valuesOf(value: unknown, keys: readonly string[]): unknown[] {
  if (!isMapping(value) || Object.keys(value).length !== keys.length) return [];
  const byKey = new Map(Object.entries(value).map(([key, one]) => [foldKey(key), one]));
  return keys.every((key) => byKey.has(key)) ? keys.map((key) => byKey.get(key)) : [];
}

/** What requests are refused for is refused in a file too, where the error says what the field is. */
function asConfig<T>(path: FieldPath, refuse: Refuse, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof SynodError)) throw error;
    throw refuse(path, fieldsOf(error).problem ?? error.message);
  }
}
