import { showTransfer, type Transfer } from '@synod/ledger';
import { pendingReasons } from '@synod/ledger/internal/pending-reasons';
import { line, type Line } from '../layout/line.js';
import { table, type Column } from '../layout/table.js';
import { count } from '../layout/text.js';
import { showWindow, windowUpTo } from '../layout/window.js';
import { latest } from '../model/latest.js';
import { ledgerServers, type Model } from '../model/model.js';
import { stateOf, type ServerModel } from '../model/server-model.js';
import { heading, matches, moveTail, showFilter, type View, type ViewState } from './view.js';

/** A transfer that is in a server's local log or queue, and in no block. */
interface LogRow {
  readonly server: string;
  /** Undefined: it is pending. */
  readonly sequence: number | undefined;
  readonly transfer: string;
  readonly id: string;
  readonly value: Transfer;
}

/** The local logs of all servers and what is pending, the newest last. */
export const logView: View = {
  id: 'log',
  title: 'Log',
  short: 'Log',

  draw({ model }, state, size): Line[] {
    const rows = rowsOf(model.servers, state);
    const window = windowUpTo(state.cursor ?? rows.length - 1, rows.length, size.rows - 2);
    const pending = rows.filter(({ sequence }) => sequence === undefined).length;
    const about =
      `${state.server ?? 'all servers'}: ${count(rows.length - pending, 'transfer')} in local logs, ` +
      `${pending} pending${showFilter(state)}`;
    const head = heading('Log', about, showWindow(window, rows.length), size);
    if (rows.length === 0) {
      const isEmpty = state.filter === '' && model.servers.some(({ log }) => log);
      return [head, line(isEmpty ? '  Empty: every transfer is in a block.' : '  Nothing to show.', 'quiet')];
    }
    const shown = rows.slice(window.from, window.to);
    if (pending === 0) return [head, ...table(columns, shown.map(drawRow), size.columns)];
    const reasons = reasonsIn(model);
    const cells = shown.map((row) => [...drawRow(row), line(reasons.get(row.value) ?? '')]);
    return [head, ...table(columnsWithReason(size.columns), cells, size.columns)];
  },

  move(model, state, motion) {
    return { ...state, cursor: moveTail(state.cursor, rowsOf(model.servers, state).length, motion) };
  },

  want: () => ({ type: 'logs' }),
};

const columns: readonly Column[] = [
  { title: ' server' },
  { title: 'number', align: 'right' },
  { title: 'state', min: 9 },
  { title: 'transfer', min: 18, max: 60 },
  { title: 'id', grows: true },
];

/** On a narrow screen, a long id leaves room for the beginning of the reason. */
function columnsWithReason(width: number): Column[] {
  return [
    ...columns.slice(0, -2),
    { title: 'transfer', max: 60 },
    { title: 'id', max: Math.max(8, width - 68) },
    { title: 'reason', grows: true },
  ];
}

/** Why each pending transfer waits now. */
function reasonsIn(model: Model): Map<Transfer, string> {
  const servers = ledgerServers(model);
  const reasons = new Map<Transfer, string>();
  for (const server of servers) {
    const { id, log, ledger } = server;
    if (!log || !ledger) continue;
    const texts = pendingReasons(log.pending, {
      home: id,
      isRunning: stateOf(server) !== 'down',
      connected: ledger.status.connected,
      servers: servers.length,
      balances: ledger.own,
    });
    for (const [i, transfer] of log.pending.entries()) reasons.set(transfer, texts[i]!);
  }
  return reasons;
}

function drawRow({ server, sequence, transfer, id }: LogRow): Line[] {
  const isPending = sequence === undefined;
  return [
    line(` ${server}`),
    isPending ? line('') : line(`#${sequence}`),
    isPending ? line('… pending', 'warn') : line('✓ in log', 'good'),
    line(transfer),
    line(id, 'quiet'),
  ];
}

function rowsOf(servers: readonly ServerModel[], { server, filter }: ViewState): readonly LogRow[] {
  return matching(filter, ...servers.flatMap(({ id, log }) => (log && (server ?? id) === id ? [log] : [])));
}

const matching = latest((filter: string, ...logs: readonly NonNullable<ServerModel['log']>[]): readonly LogRow[] => {
  const all = logs.flatMap(({ server, entries, pending }): LogRow[] => [
    ...entries.map(({ sequence, value }) => ({ server, sequence, transfer: showTransfer(value), id: value.id, value })),
    ...pending.map((value) => ({ server, sequence: undefined, transfer: showTransfer(value), id: value.id, value })),
  ]);
  return all.filter(({ server, transfer, id }) => matches(filter, server, transfer, id));
});
