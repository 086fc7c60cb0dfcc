// Three replicas of TigerBeetle. The transfers that callers make in one turn of the event loop go in one batch.
import { execFileSync } from 'node:child_process';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { freeAddresses } from '@synod/cluster';
import { Subprocess } from '@synod/server/internal/subprocess';
import { run } from '../processes.mjs';
import { clientPackage } from './client-package.mjs';
import { accounts, funds, underLoad } from './load.mjs';

/** The only account that may be overdrawn. */
const treasury = accounts.length + 1;
const commonFields = { user_data_128: 0n, user_data_64: 0n, user_data_32: 0, ledger: 1, code: 1, timestamp: 0n };

/** A replica refuses a client of a newer release. */
function serverVersion() {
  return /\d+\.\d+\.\d+/.exec(execFileSync('tigerbeetle', ['version'], { encoding: 'utf8' }))?.[0] ?? 'latest';
}

/** @type {import('./load.mjs').Start} */
export async function withTigerBeetle(contender, directory, use) {
  const { createClient, AccountFlags, CreateTransferStatus } = await clientPackage('tigerbeetle-node', serverVersion());
  const addresses = await freeAddresses(3);
  const fileOf = (/** @type {number} */ replica) => join(directory, `${replica}.tigerbeetle`);
  for (const replica of addresses.keys()) {
    await run('tigerbeetle', ['format', '--cluster=1', `--replica=${replica}`, '--replica-count=3', fileOf(replica)]);
  }
  // With the default cache of 1 GiB, the replicas would only take more memory.
  const flags = [`--addresses=${addresses.join()}`, '--cache-grid=256MiB'];
  const servers = addresses.map((_, replica) => new Subprocess('tigerbeetle', ['start', ...flags, fileOf(replica)]));
  const client = createClient({ cluster_id: 1n, replica_addresses: addresses });
  const work = async () => {
    const limited = accounts.map((account) => accountOf(account, AccountFlags.debits_must_not_exceed_credits));
    await client.createAccounts([...limited, accountOf(treasury, 0)]);
    const pay = batching(client, [CreateTransferStatus.created, CreateTransferStatus.exists]);
    await Promise.all(accounts.map((to) => pay({ id: String(to), from: treasury, to, amount: funds })));
    const balances = async () => {
      /** @type {{ credits_posted: bigint, debits_posted: bigint }[]} */
      const found = await client.lookupAccounts(accounts.map(BigInt));
      return found.map((account) => Number(account.credits_posted - account.debits_posted));
    };
    return underLoad({ servers, pay, balances, storedBytes: () => statSync(fileOf(0)).size }, contender, use);
  };
  try {
    // The client never gives up, and warns until the replicas listen. So the end of a replica must end the run.
    return await servers.reduce((running, server) => server.whileRunning(running), work());
  } finally {
    client.destroy();
    await Promise.all(servers.map((server) => server.kill()));
  }
}

/** @type {(client: any, paidStatuses: number[]) => import('./load.mjs').Bank['pay']} */
function batching(client, paidStatuses) {
  /** @type {{ transfers: object[], results: Promise<{ status: number }[]> } | undefined} */
  let batch;
  const beginBatch = () => {
    /** @type {object[]} */
    const transfers = [];
    const results = new Promise((resolve) => process.nextTick(resolve)).then(() => {
      batch = undefined;
      return client.createTransfers(transfers);
    });
    return { transfers, results };
  };
  return async (transfer) => {
    batch ??= beginBatch();
    const place = batch.transfers.push(transferOf(transfer)) - 1;
    const results = await batch.results;
    return paidStatuses.includes(Number(results[place]?.status));
  };
}

/** @type {(account: number, flags: number) => object} */
function accountOf(account, flags) {
  const balances = { debits_pending: 0n, debits_posted: 0n, credits_pending: 0n, credits_posted: 0n };
  return { id: BigInt(account), reserved: 0, flags, ...balances, ...commonFields };
}

/** @type {(transfer: import('./load.mjs').Transfer) => object} */
function transferOf({ id, from, to, amount }) {
  const parties = { debit_account_id: BigInt(from), credit_account_id: BigInt(to) };
  const number = BigInt(`0x${id.replaceAll('-', '')}`);
  return { id: number, amount: BigInt(amount), pending_id: 0n, timeout: 0, flags: 0, ...parties, ...commonFields };
}
