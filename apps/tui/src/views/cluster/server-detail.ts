import { buildText } from '@synod/kernel/internal/build-info';
import { join, line, span, type Line } from '../../layout/line.js';
import { ms, shortBallot } from '../../layout/text.js';
import { fundsOf, type ServerModel } from '../../model/server-model.js';
import { showState } from '../server-sign.js';
import { showSilences } from './server-table.js';

/** The details that may not fit in a table row, in at most three lines. `servers` is the size of the cluster. */
export function serverDetail(server: ServerModel, servers: number): Line[] {
  const { id, address, reason, ledger, registers } = server;
  const why = reason === '' ? '' : `: ${reason}`;
  // A server that does not respond may be in the middle of an upgrade.
  const build = server.build && server.reach === 'answers' ? `  ${buildText(server.build)}` : '';
  const lines = [join(span(id, 'strong'), '  ', showState(server), why, '  ', span(address + build, 'quiet'))];
  if (server.reach !== 'answers') {
    const { committed, spendable } = fundsOf(server);
    const funds = `height ${ledger?.status.height ?? 0}, committed ${committed}, spendable ${spendable}`;
    const cells = registers && `${registers.cells} cells`;
    const last = ledger ? funds : cells;
    const known = last === undefined ? '  no response yet' : `  last response: ${last}`;
    return [...lines, line(known, 'quiet')];
  }
  if (ledger) lines.push(ledgerDetail(ledger, server, servers), figures('transfers', ledger.performance));
  if (registers) {
    if (!ledger) lines.push(registerDetail(registers, server));
    lines.push(figures('operations', registers.performance));
  }
  return lines;
}

function ledgerDetail({ status }: NonNullable<ServerModel['ledger']>, server: ServerModel, servers: number): Line {
  const { promised, connected, undecided } = status;
  const { committed, spendable } = fundsOf(server);
  const links = connected.length === servers - 1 ? 'all peers' : connected.join(' ') || 'none';
  return join(
    `  linked to ${links}   promised ${shortBallot(promised)}   committed ${committed}, spendable ${spendable}   `,
    undecided > 0 ? span(`${undecided} in the round`, 'warn') : '',
  );
}

function registerDetail({ peers }: NonNullable<ServerModel['registers']>, server: ServerModel): Line {
  const unlinked = peers.filter(({ linked }) => !linked).map(({ node }) => node);
  const silences = showSilences(server);
  return join(
    `  ${unlinked.length === 0 ? 'linked to all peers' : `no link to ${unlinked.join(' ')}`}`,
    silences === '' ? '' : span(`   silent about ${silences}`, 'warn'),
  );
}

function figures(
  what: string,
  {
    p50Ms,
    p99Ms,
    writes,
    loopDelayMs,
  }: NonNullable<ServerModel['registers']>['performance'] | NonNullable<ServerModel['ledger']>['performance'],
): Line {
  return line(
    `  ms  ${what} p50 ${ms(p50Ms)} p99 ${ms(p99Ms)}   fsync p50 ${ms(writes.p50Ms)} p99 ${ms(writes.p99Ms)}   ` +
      `event loop ${ms(loopDelayMs)}`,
  );
}
