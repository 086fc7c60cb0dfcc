// Stands in for `node:crypto`, of which the machines use only SHA-256 in hexadecimal.
import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex, utf8ToBytes } from '@noble/hashes/utils.js';
import { invariant } from '@synod/kernel';

interface Hash {
  update(data: string | Uint8Array): Hash;
  digest(encoding: string): string;
}

export function createHash(algorithm: string): Hash {
  invariant(algorithm === 'sha256', `the page is asked only for SHA-256, not for ${algorithm}`);
  const state = sha256.create();
  return {
    update(data) {
      state.update(typeof data === 'string' ? utf8ToBytes(data) : data);
      return this;
    },
    digest(encoding) {
      invariant(encoding === 'hex', `the page is asked only for hexadecimal digests, not for ${encoding}`);
      return bytesToHex(state.digest());
    },
  };
}

export function hash(algorithm: string, data: string | Uint8Array, encoding = 'hex'): string {
  return createHash(algorithm).update(data).digest(encoding);
}
