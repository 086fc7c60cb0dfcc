// The checks of arguments that `runOnce` and `defineJob` share.
import { isText } from '@synod/kernel';
import { checkTtl, invalid, wholeNumber } from '../protocol/requests.js';

export const defaultKeep = 7 * 24 * 3_600;
/** The longest TTL that etcd and Synod grant. */
export const maxKeep = 9_000_000_000;

export function checkName(what: string, name: unknown): void {
  if (typeof name !== 'string' || name === '' || !isText(name))
    throw invalid(what, 'be well-formed text that is not empty', name);
}

export function checkIsObject(options: unknown): void {
  if (typeof options !== 'object' || options === null) throw invalid('options', 'be an object', options);
}

export function checkRunOptions(options: Partial<Record<'ttl' | 'keep' | 'attempts', number | undefined>>): void {
  const { ttl, keep = defaultKeep, attempts = Infinity } = options;
  if (ttl !== undefined) checkTtl(ttl);
  if (keep !== Infinity && !(typeof keep === 'number' && keep > 0 && keep <= maxKeep))
    throw invalid('keep', `be a positive number of seconds up to ${maxKeep}, or Infinity`, keep);
  if (attempts !== Infinity) wholeNumber('attempts', attempts, 1);
}
