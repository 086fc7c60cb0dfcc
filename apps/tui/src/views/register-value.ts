import type { Domain } from '@synod/client';
import { line, type Line } from '../layout/line.js';
import type { RegisterRow } from '../model/register-rows.js';

/** The newest value that any replica holds. Of a token, that is its name and its domain. */
export function showValue({ newest, token, replicas }: RegisterRow): Line {
  if (!newest) return line(replicas.some(({ standing }) => standing === 'empty') ? 'never written' : '?', 'quiet');
  if (newest.value === undefined) return line(token === undefined ? '∅ deleted' : '∅ dropped', 'quiet');
  if (!newest.written) return line(newest.value);
  return line(`${newest.written.name} ${showDomain(newest.written.domain)}`);
}

/** `[0, 10, 100)` */
export function showDomain({ low, mid, high }: Domain): string {
  return `[${low}, ${mid}, ${high})`;
}
