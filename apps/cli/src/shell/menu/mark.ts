import type { ServerState } from '@synod/lab';

/** The suffix for the name of a server that has crashed or is disconnected. */
export function mark(state: ServerState): string {
  if (state === 'crashed') return ' (crashed, from its data directory)';
  return state === 'disconnected' ? ' (disconnected)' : '';
}
