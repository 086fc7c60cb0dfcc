import { showTransfer, type LedgerBlock, type Transfer } from '@synod/ledger';
import { showBallot } from '@synod/paxos';
import { table, shownName } from '@synod/lab/internal/text';
import { counted } from '@synod/kernel/internal/narrator';
import { renderCreated, renderDropped, renderToken } from '../../commands/registers/token-answers.js';
import { sum, type Money } from '../play/money.js';
import type { TransferRow } from '../play/played-transfer.js';
import type { BlockFacts, Facts, LogFacts, PerformanceFacts, SetFacts, TransferFacts } from './facts.js';
import { mark } from './mark.js';
import { renderTokens } from './render-tokens.js';
import { isPrefixedFileId, withoutRunPrefix } from './run-prefix.js';
import { lineOf } from './words.js';

/** How many items of a list are shown. */
const listed = 50;

/** Renders a result as lines of text. `shortId` maps ids on the wire to ids in the file. */
export function render(facts: Facts, shortId: (id: string) => string): string[] {
  if (facts.kind === 'all') {
    return facts.parts.flatMap((part) => [`${part.command} all:`, ...render(part.facts, shortId)]);
  }
  const silent = 'silent' in facts ? facts.silent : [];
  // Clients choose the ids, so line breaks and terminal control sequences in them must be escaped.
  const shownId = (id: string) => shownName(shortId(id));
  return [...renderFacts(facts, shownId), ...silent.map(({ reason }) => reason)];
}

function renderFacts(facts: Exclude<Facts, { kind: 'all' }>, shownId: (id: string) => string): string[] {
  switch (facts.kind) {
    case 'said':
      return [facts.text, ...renderNote(facts.note), ...renderWaiting(facts.waiting)];
    case 'balances': {
      const rows = facts.rows.map(({ account, home, spendable, pending, state }) => [
        account,
        String(spendable),
        home + mark(state),
        pending > 0 ? `${pending} pending` : '',
      ]);
      return table(['account', 'balance', 'home', ''], rows, [1]);
    }
    case 'logs':
      return facts.servers.flatMap((server) => renderLog(server, shownId));
    case 'blocks':
      return facts.servers.flatMap((server) => renderBlocks(server, shownId));
    case 'performance':
      return facts.servers.flatMap((server) => renderPerformance(server, shownId));
    case 'balance-maps': {
      const rows = facts.servers.map(({ server, state, height, balances }) => [
        server + mark(state),
        String(height),
        ...facts.accounts.map((account) => String(balances.get(account) ?? '')),
      ]);
      return table(['server', 'blocks', ...facts.accounts], rows, [1, ...facts.accounts.map((_, i) => i + 2)]);
    }
    case 'account-map': {
      const rows = facts.views.map(({ server, state, balance }) => [server + mark(state), String(balance)]);
      const isWhole = facts.aggregate !== undefined;
      if (isWhole) rows.push(['aggregate', String(facts.aggregate)]);
      const note = isWhole
        ? 'committed blocks plus all local logs, without consensus'
        : 'unknown while a server is silent';
      return [...table([`${facts.account} on`, 'balance'], rows, [1]), `  aggregate: ${note}`];
    }
    case 'set':
      return renderSet(facts);
    case 'transfer':
      return [...renderTransfer(facts), ...renderPaid(facts)];
    case 'tokens':
      return renderTokens(facts.tokens);
    case 'token':
      return renderToken(facts);
    case 'token-created':
      return renderCreated(facts);
    case 'token-dropped':
      return renderDropped(facts);
  }
}

function renderLog({ server, state, entries, pending, reasons }: LogFacts, shownId: (id: string) => string): string[] {
  const lines = [
    `${server}${mark(state)}: ${counted(entries.length, 'transfer')} in the log, ${pending.length} pending`,
  ];
  for (const { sequence, value } of entries)
    lines.push(`  ${sequence}. ${showTransfer(value)}  [${shownId(value.id)}]`);
  for (const [i, transfer] of pending.entries()) {
    lines.push(`  pending: ${showTransfer(transfer)}  [${shownId(transfer.id)}]`);
    if (reasons) lines.push(`    ${reasons[i]}`);
  }
  return lines;
}

function renderBlocks({ server, state, blocks, missing }: BlockFacts, shownId: (id: string) => string): string[] {
  const gap = missing && `; ${missing.from} to ${missing.to} skipped with a snapshot and not filled in yet`;
  return [
    `${server}${mark(state)}: ${counted(blocks.length, 'block')}${gap ?? ''}`,
    ...blocks.flatMap((block) => renderBlock(block, shownId)),
  ];
}

function renderBlock(
  { height, ballot, hash, entries, change }: LedgerBlock,
  shownId: (id: string) => string,
): string[] {
  const head = `  block ${height}  ballot ${showBallot(ballot)}  proposer ${ballot.server}  hash ${hash.slice(0, 16)}…`;
  return [
    `${head}  ${counted(entries.length, 'transfer')}`,
    ...(change ? [`    ${change.server} replaced: disk ${change.disk} at ${change.address}`] : []),
    ...entries.map(
      ({ owner, sequence, value }) => `    ${owner} #${sequence}  ${showTransfer(value)}  [${shownId(value.id)}]`,
    ),
  ];
}

function renderPerformance(
  { server, state, requests: what, report }: PerformanceFacts,
  shownId: (id: string) => string,
): string[] {
  if (!report) return [`${server} (crashed): no stats, because they are not stored on disk`];
  const { methods, requests } = report;
  const rows = methods
    .filter((method) => method.count > 0)
    .map(({ method, count, totalMs, meanMs, p50Ms, p99Ms }) => {
      return [method.replace(/^.*\./, ''), String(count), ...[totalMs, meanMs, p50Ms, p99Ms].map(ms)];
    });
  const lines = [`${server}${mark(state)}`];
  lines.push(...table(['RPC method', 'count', 'total ms', 'mean', 'p50', 'p99'], rows, [1, 2, 3, 4, 5]));
  const { count: decided, meanMs, p50Ms, p99Ms, perSecond, recent } = requests;
  const figures = `mean ${ms(meanMs)} ms, p50 ${ms(p50Ms)}, p99 ${ms(p99Ms)}, ${perSecond.toFixed(1)}/s`;
  lines.push(`  ${counted(decided, what)}${decided > 0 ? `: ${figures}` : ''}`);
  for (const { id, status, ms: took } of recent) lines.push(`    ${shownId(id)}  ${status}  ${ms(took)} ms`);
  return lines;
}

function renderTransfer(transfer: TransferFacts): string[] {
  const { id, from, to, status, committed, reason } = transfer;
  const name = named(transfer);
  if (status === 'rejected') return [`${name} is withdrawn, and will never be paid.`];
  if (status === 'pending') {
    const command = lineOf(['Withdraw', from, id]);
    return [`${name} pending: ${reason}`, `  It is paid when ${from} has the money; ${command} takes it back.`];
  }
  const credit = committed ? `A block holds it, so ${to} is credited.` : `${to} is credited when a block holds it.`;
  return [`${name} ${status}`, `  ${credit}`];
}

function renderPaid({ paid = [] }: TransferFacts): string[] {
  const names = paid.map(named);
  return names.length === 0 ? [] : [`  Now paid: ${cut(names)}`];
}

/** The line for a pending transfer that was paid while no command ran. */
export function paidInBackground(transfer: Transfer): string {
  return `Paid in the background: ${named(transfer)}`;
}

/** `S1 → S2: 45  [m1]` */
function named(transfer: Transfer): string {
  return `${showTransfer(transfer)}  [${shownName(withoutRunPrefix(transfer.id))}]`;
}

/** In a summary, the ids of this run's file have lost their prefix. Those of other runs must not be taken for them. */
function idInSummary(id: string): string {
  const shown = shownName(withoutRunPrefix(id));
  return isPrefixedFileId(id) ? `${shown} of another run` : shown;
}

function renderSet({ result, transfers, crashed, money, waiting, note }: SetFacts): string[] {
  const lines =
    crashed.length > 0
      ? [
          `Set ${result.set}: ${crashed.join(', ')} should be live, but ${crashed.length === 1 ? 'has' : 'have'} crashed.`,
        ]
      : [];
  lines.push(`Set ${result.set}, live ${result.live.join(', ') || 'none'}: ${counted(transfers.length, 'transfer')}`);
  const shown = transfers.length <= 100 ? transfers : transfers.filter(({ fate }) => fate !== 'local').slice(0, 100);
  const rows = shown.map(({ id, transfer, fate, reason }) => [id, transfer, fate, reason]);
  if (rows.length > 0) lines.push(...table(['id', 'transfer', 'outcome', ''], rows));
  if (shown.length < transfers.length)
    lines.push(`  (${shown.length} of ${transfers.length} shown)  ${summary(transfers)}`);
  for (const [id, fate] of Object.entries(result.late ?? {}))
    lines.push(`  ${idInSummary(id)}, pending since an earlier set: ${fate}`);
  if (result.pending.length > 0) lines.push(`  still pending: ${cut(result.pending.map(idInSummary))}`);
  lines.push(...renderWaiting(waiting));
  const balances = Object.entries(result.own).map(([account, balance]) => `${account} ${balance ?? '(crashed)'}`);
  const heights = Object.entries(result.blocks).map(([server, height]) => `${server} ${height ?? '(crashed)'}`);
  lines.push(`  balances: ${cut(balances)}`, `  blocks:   ${cut(heights)}`);
  if (money) lines.push(...renderMoney(money));
  return [...lines, ...renderNote(note)];
}

function renderNote(note: string | undefined): string[] {
  return note === undefined ? [] : [`  ${note}`];
}

function renderWaiting(waiting: readonly TransferRow[] = []): string[] {
  return waiting.slice(0, listed).map(({ id, transfer, reason }) => `    ${idInSummary(id)} (${transfer}): ${reason}`);
}

/** A sum with one term on each line. */
function renderMoney({ total, inBalances, inNoBlock, inMissedBlocks, onCrashedServers }: Money): string[] {
  const terms = [
    { amounts: inNoBlock, place: 'paid but in no block yet', relation: 'to' },
    { amounts: inMissedBlocks, place: "in blocks that the payee's home has missed", relation: 'to' },
    { amounts: onCrashedServers, place: 'on crashed servers', relation: 'of' },
  ];
  const lines = [`  money:    ${total} = ${inBalances} in these balances`];
  let counted = inBalances;
  for (const { amounts, place, relation } of terms) {
    const subtotal = sum(Object.values(amounts));
    if (subtotal === 0n) continue;
    counted += subtotal;
    const shares = Object.entries(amounts).map(([account, amount]) => `${amount} ${relation} ${account}`);
    lines.push(`            ${' '.repeat(String(total).length)} + ${subtotal} ${place} (${cut(shares)})`);
  }
  return counted === total ? lines : [`  money:    ${total}, some of which moved while it was counted`];
}

function summary(transfers: readonly TransferRow[]): string {
  const counts = new Map<string, number>();
  for (const { fate } of transfers) counts.set(fate, (counts.get(fate) ?? 0) + 1);
  return [...counts].map(([fate, n]) => `${n} ${fate}`).join(', ');
}

/** Joins the first fifty items, and gives the total if there are more. */
function cut(items: readonly string[]): string {
  return items.length <= listed ? items.join(', ') : `${items.slice(0, listed).join(', ')}, … (${items.length})`;
}

function ms(value: number): string {
  return value.toFixed(value < 10 ? 2 : 1);
}
