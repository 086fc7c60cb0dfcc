import { span, type Line, type Style } from '../layout/line.js';
import { silencesOf, stateOf, type ServerModel, type ServerState } from '../model/server-model.js';

/** Each state has its own symbol, so that colour is not needed. */
export const stateSigns: Readonly<Record<ServerState, { readonly sign: string; readonly style: Style }>> = {
  starting: { sign: '○', style: 'quiet' },
  up: { sign: '●', style: 'good' },
  'catching up': { sign: '↻', style: 'accent' },
  disconnected: { sign: '◌', style: 'warn' },
  silent: { sign: '◐', style: 'warn' },
  down: { sign: '✗', style: 'bad' },
};

/** The columns that the longest state takes with its sign. */
export const stateWidth = '◌ disconnected'.length;

/** The state in at most eight columns. */
export function shortState(state: ServerState): string {
  if (state === 'disconnected') return 'cut off';
  return state === 'catching up' ? 'syncing' : state;
}

/** `● up` */
export function showState(server: ServerModel): Line {
  const state = stateOf(server);
  const { sign, style } = stateSigns[state];
  return [span(`${sign} ${state}`, style)];
}

/** The server's name, marked if what is known of it may be old: `S1`, `S2 ✗` */
export function showServer(server: ServerModel): Line {
  const state = stateOf(server);
  const { sign, style } = stateSigns[state];
  return state === 'up' ? [span(server.id)] : [span(`${server.id} ${sign}`, style)];
}

/** `silent about token/101 (read); everything, later`, or nothing. */
export function showSilences(server: ServerModel): Line {
  const silences = silencesOf(server).map(({ key, phase, active }) => {
    return `${key ?? 'everything'}${phase ? ` (${phase})` : ''}${active ? '' : ', later'}`;
  });
  return silences.length === 0 ? [] : [span(`silent about ${silences.join('; ')}`, 'warn')];
}
