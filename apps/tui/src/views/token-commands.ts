import { quoted } from '../input/completion.js';
import type { RegisterRow } from '../model/register-rows.js';

/** The commands that a key fills in for the selected token. */
export type TokenCommand = 'ReadToken' | 'WriteToken';

/** The line that a key fills in. A write offers the present value to edit, or an example if there is none. */
export function tokenCommandLine(command: TokenCommand, { token = '', newest, replicas }: RegisterRow): string {
  const start = `${command} ${quoted(token)}`;
  if (command === 'ReadToken') return start;
  if (newest?.written) {
    const { name, domain } = newest.written;
    return `${start} ${quoted(name)} ${domain.low} ${domain.mid} ${domain.high}`;
  }
  // The example must not overwrite a value that has merely not been fetched yet.
  const isEmpty = replicas.some(({ standing }) => standing === 'empty');
  return isEmpty ? `${start} abc 0 10 100` : `${start} `;
}
