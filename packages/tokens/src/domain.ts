import { checkObject } from '@synod/kernel/internal/shapes';
import { invalidField } from './invalid-field.js';
import { checkUint64, parseUint64, toBigInt } from './uint64.js';

/** The numbers a token searches: partial over [low, mid), final over [low, high). low <= mid < high, uint64. */
export interface Domain {
  readonly low: bigint;
  readonly mid: bigint;
  readonly high: bigint;
}

/** Returns a copy of a caller's domain, in which each bound is a bigint. */
export function toDomain(domain: Domain): Domain {
  const { low, mid, high } = checkObject('domain', domain);
  return { low: toBigInt(low, 'low'), mid: toBigInt(mid, 'mid'), high: toBigInt(high, 'high') };
}

/** Throws `invalid_argument` that names what is wrong first. */
export function checkDomain(domain: Domain): void {
  const { low, mid, high } = toDomain(domain);
  checkUint64(low, 'low');
  checkUint64(mid, 'mid');
  checkUint64(high, 'high');
  if (low > mid) throw invalidField('domain', `low > mid (${low} > ${mid}): low <= mid < high`);
  if (mid >= high) throw invalidField('domain', `mid >= high (${mid} >= ${high}): low <= mid < high`);
}

/** Reads three decimal texts as a domain. Throws `invalid_argument` that names what is wrong first. */
export function parseDomain(low: string, mid: string, high: string): Domain {
  const domain = { low: parseUint64(low, 'low'), mid: parseUint64(mid, 'mid'), high: parseUint64(high, 'high') };
  checkDomain(domain);
  return domain;
}
