import type { NodeId } from '@synod/kernel';
import {
  LedgerAudit,
  sameTransfer,
  showTransfer,
  showWithId,
  transferKey,
  type Account,
  type LoggedTransfer,
  type Transfer,
} from '@synod/ledger';
import type { ReadDump, ReadTransfer } from './read-dump.js';

type Held = NonNullable<ReadDump['servers'][string]>;

/** Checks a dump against the ledger's invariants (docs/concepts/ledger.md), and returns the violations. */
export function auditDump(dump: ReadDump, accounts: readonly Account[]): readonly string[] {
  const audit = new LedgerAudit(accounts);
  const logged = (written: ReadTransfer): LoggedTransfer => {
    const owner = (written.opensAt === undefined ? audit.homeOf(written.from) : written.owner) ?? 'no server';
    return { owner, sequence: written.seq ?? 0, value: transferOf(written) };
  };
  // Complete chains go first, because a server that received a snapshot lacks some blocks.
  const wholeFirst = Object.entries(dump.servers).sort(([, a], [, b]) => Number(!!a?.missing) - Number(!!b?.missing));
  for (const [server, holdings] of wholeFirst) {
    for (const { seq, ballot, txs, ...block } of holdings?.blocks ?? []) {
      const [round, proposer] = ballot;
      const entries = txs.map(logged);
      audit.committed(server, { ...block, height: seq, ballot: { round, server: proposer }, entries });
    }
  }
  const replaced = replacedIn(dump);
  const vanished: string[] = [];
  for (const transfer of dump.acked) {
    const entry = logged(transfer);
    // A transfer that was only on a lost disk has no sequence number.
    const isGone = !dump.servers[entry.owner] || replaced.has(entry.owner);
    if (transfer.seq !== null) audit.acknowledged(entry);
    else if (!isGone) vanished.push(`${showWithId(transfer)} was acknowledged but is not in any block or log`);
  }
  const submitted = new Map(dump.submitted.map((transfer) => [transfer.id, transfer]));
  for (const id of dump.rejected) {
    const transfer = submitted.get(id);
    if (transfer && !replaced.has(audit.homeOf(transfer.from)!)) audit.refused(transferOf(transfer));
  }
  const holdings = Object.entries(dump.servers).map(([server, held]) => {
    if (!held) return [server, undefined] as const;
    const balances = new Map(Object.entries(held.balances));
    return [server, { height: heightOf(held), log: held.local.map(logged), balances }] as const;
  });
  audit.ended(new Map(holdings));
  return [...audit.problems, ...vanished, ...changed(dump), ...accountedFor(dump), ...initialBalances(dump, accounts)];
}

function heightOf({ blocks, missing }: Held): number {
  return Math.max(blocks.at(-1)?.seq ?? 0, missing?.[1] ?? 0);
}

/** Checks that each executed transfer matches the one submitted under its id. */
function changed({ servers, acked, submitted }: ReadDump): string[] {
  const asked = new Map(submitted.map((transfer) => [transferKey(transfer), transfer]));
  const held = Object.values(servers).flatMap((server) => server ?? []);
  const executed = held.flatMap(({ blocks, local }) => [...blocks.flatMap(({ txs }) => txs), ...local]);
  const found = [...acked, ...executed].flatMap((transfer) => {
    const before = asked.get(transferKey(transfer));
    if (!before || sameTransfer(before, transfer)) return [];
    return [`${showWithId(before)} was submitted but executed as ${showTransfer(transfer)}`];
  });
  return [...new Set(found)];
}

/** The servers that were replaced. Whatever only their old disk held is lost, including rejections. */
function replacedIn({ servers }: ReadDump): ReadonlySet<NodeId> {
  const blocks = Object.values(servers).flatMap((held) => held?.blocks ?? []);
  return new Set(blocks.flatMap(({ change }) => (change ? [change.server] : [])));
}

/** Checks that every submitted transfer is in exactly one of the lists. */
function accountedFor({ submitted, acked, rejected, unknown }: ReadDump): string[] {
  const outcomes = [...acked.map(({ id }) => id), ...rejected, ...unknown.map(({ id }) => id)].sort();
  const asked = submitted.map(({ id }) => id).sort();
  return outcomes.join() === asked.join()
    ? []
    : [`${asked.length} transfers were submitted, but ${outcomes.length} are accounted for`];
}

function initialBalances({ initial }: ReadDump, accounts: readonly Account[]): string[] {
  return accounts
    .filter(({ id, initial: began }) => initial[id] !== began)
    .map(({ id, initial: began }) => `${id} started with ${began}, but the dump says ${initial[id]}`);
}

function transferOf({ id, from, to, amount, memo, opensAt }: ReadTransfer): Transfer {
  return { id, from, to, amount, memo, opensAt };
}
