import { quoted } from '../../input/completion.js';
import { silencesOf, stateOf, type ServerModel } from '../../model/server-model.js';

/** What a key can do to the selected server. */
export type ServerFault = 'crash' | 'restart' | 'silence';

/** The command that does it. A server of the ledger has no silences, so its links are cut instead. */
export function commandFor(fault: ServerFault, server: ServerModel): string {
  return `${nameOf(fault, server)} ${quoted(server.id)}`;
}

function nameOf(fault: ServerFault, server: ServerModel): string {
  if (fault === 'crash') return 'CrashServer';
  if (fault === 'restart') return 'RestartServer';
  if (server.registers) return silencesOf(server).length > 0 ? 'Unsilence' : 'Silence';
  return stateOf(server) === 'disconnected' ? 'Connect' : 'Disconnect';
}
