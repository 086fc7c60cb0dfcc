import { connect, type SynodClient } from '@synod/client';
import type { Cluster } from '@synod/cluster';
import type { NodeId } from '@synod/kernel';
import { Findings } from '../findings.js';
import type { Verification } from '../subject.js';
import type { WorkerProcess } from '../worker/worker-process.js';

/** How long servers may take to reach the same height, and to return their data. */
const waitLimitMs = 60_000;
const pollMs = 50;

/**
 * Checks the servers' data against what was acknowledged, and that the total balance is unchanged. A home numbers its
 * transfers without gaps. So it has lost none if its blocks and log hold at least as many as it acknowledged, and reach
 * the highest acknowledged number.
 */
export async function verifyLedger(cluster: Cluster, clients: readonly WorkerProcess[]): Promise<Verification> {
  const findings = new Findings();
  const acknowledged = new Map<string, number>();
  for (const worker of clients) {
    const { verification } = await worker.order({ do: 'verify', facts: undefined }, 'verified');
    for (const [name, value] of Object.entries(verification.facts)) {
      const before = acknowledged.get(name) ?? 0;
      acknowledged.set(name, name.startsWith('acked') ? before + Number(value) : Math.max(before, Number(value)));
    }
  }
  const client = connect({ servers: cluster.servers, cluster: cluster.id, timeoutMs: waitLimitMs });
  try {
    const ids = cluster.servers.map(({ id }) => id);
    await sameHeight(client, ids, findings);
    const held = await holdings(client, ids);
    for (const id of ids) {
      const acked = acknowledged.get(`acked ${id}`) ?? 0;
      const highest = acknowledged.get(`highest ${id}`) ?? 0;
      const executed = held.executed.get(id) ?? 0;
      findings.checked += executed;
      if (executed < Math.max(acked, highest)) {
        findings.lose(`${id} acknowledged ${acked} transfers up to number ${highest}, but holds ${executed}`);
      }
    }
    const initial = cluster.ledger.accounts.reduce((sum, account) => sum + account.initial, 0n);
    if (held.money !== initial) findings.lose(`the total balance changed from ${initial} to ${held.money}`);
    return findings.result();
  } finally {
    client.close();
  }
}

/** The total of balances and uncommitted credits, and how many transfers each home has executed. */
async function holdings(client: SynodClient, servers: readonly NodeId[]) {
  const executed = new Map<NodeId, number>();
  const count = (owner: NodeId) => executed.set(owner, (executed.get(owner) ?? 0) + 1);
  let money = 0n;
  for (const id of servers) {
    const { balances } = await client.ledger.balanceMap(id);
    for (const { home, spendable } of balances) if (home === id) money += spendable;
    for (const { value } of (await client.ledger.log(id)).entries) {
      count(id);
      money += value.amount;
    }
  }
  for await (const { entries } of client.ledger.blocks(servers[0]!)) for (const { owner } of entries) count(owner);
  return { money, executed };
}

/** Waits until all servers have the same chain. A difference that remains is a finding. */
async function sameHeight(client: SynodClient, servers: readonly NodeId[], findings: Findings): Promise<void> {
  const end = performance.now() + waitLimitMs;
  for (;;) {
    const reports = await Promise.all(servers.map((id) => client.ledger.status(id)));
    const heads = new Set(reports.map(({ status }) => `${status.height} ${status.hash}`));
    if (heads.size === 1 && reports.every(({ status }) => status.round === undefined && status.undecided === 0)) return;
    if (performance.now() > end) return findings.lose(`the servers end at different blocks: ${[...heads].join(', ')}`);
    await new Promise((resolve) => setTimeout(resolve, pollMs));
  }
}
