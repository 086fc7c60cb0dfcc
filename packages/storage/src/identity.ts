import { ByteReader, ByteWriter, SynodError, type NodeId } from '@synod/kernel';
import { storeErrors } from './error-fields.js';
import { IDENTITY_KEY, LAYOUT } from './layout.js';
import { seal, unseal } from './seal.js';

/**
 * The owner of a store. It is recorded when the store is created, and checked by `LevelStorage.open`. The node is
 * permanent, while `setCluster` and `setFormat` can change the other fields.
 */
export interface StoreIdentity {
  readonly cluster: string;
  readonly node: NodeId;
  /** The name and version of the format in which the node's machine encodes its records, such as `paxos-1`. */
  readonly format: string;
}

/** The identity that is recorded in a store: its owner, and the random name of its disk. */
export interface ClaimedIdentity extends StoreIdentity {
  /** 64 random bits in hexadecimal digits, which distinguish this store from any other of the same owner. */
  readonly disk: string;
}

const FIELDS = ['cluster', 'node', 'format'] as const;

export function sealIdentity({ cluster, node, format, disk }: ClaimedIdentity): Uint8Array {
  const writer = new ByteWriter().number(LAYOUT).text(cluster).text(node).text(format).text(disk);
  return seal(IDENTITY_KEY, writer.finish());
}

/**
 * Decodes a stored identity. Throws `SynodError`: `corrupt` if it is damaged, `config` if the store has another layout
 * version.
 */
export function unsealIdentity(directory: string, sealed: Uint8Array): ClaimedIdentity {
  const reader = new ByteReader(unseal(IDENTITY_KEY, sealed));
  const layout = reader.number();
  if (layout !== LAYOUT) {
    throw new SynodError('config', `the store in ${directory} has layout ${layout}, this version reads ${LAYOUT}`);
  }
  const identity = { cluster: reader.text(), node: reader.text(), format: reader.text(), disk: reader.text() };
  reader.done();
  return identity;
}

/** Throws `SynodError` `config` if a name is empty. */
export function requireNames(directory: string, identity: StoreIdentity): void {
  for (const field of FIELDS) {
    if (identity[field] === '') throw new SynodError('config', `${field} of the store in ${directory} is empty`);
  }
}

/** Throws `SynodError` `config`, naming the first field that differs, if the store belongs to someone else. */
export function requireIdentity(directory: string, found: StoreIdentity, wanted: StoreIdentity): void {
  for (const field of FIELDS) {
    if (found[field] === wanted[field]) continue;
    const message = `the store in ${directory} belongs to ${field} "${found[field]}", not "${wanted[field]}"`;
    const error = new SynodError('config', message);
    throw field === 'cluster' ? storeErrors.with(error, { storedIdentity: found }) : error;
  }
}
