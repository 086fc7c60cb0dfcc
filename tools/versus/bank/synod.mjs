// Synod's ledger on three servers, which are the homes of the accounts in turn. Each transfer waits for its block.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { freeAddresses } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { Subprocess } from '@synod/server/internal/subprocess';
import { accounts, bytesBelow, funds, underLoad } from './load.mjs';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const committed = /** @type {const} */ ({ short: 'reject', durability: 'committed', timeoutMs: 60_000 });
const nameOf = (/** @type {number} */ account) => `account-${account}`;

/** @type {import('./load.mjs').Start} */
export async function withSynodBank(contender, directory, use) {
  const { checkout = root } = contender;
  /** @type {typeof import('@synod/client')} */
  const { connect } = await import(pathToFileURL(join(checkout, 'packages/client/dist/index.js')).href);
  const addresses = await freeAddresses(3);
  const members = addresses.map((address, i) => ({ id: `S${i + 1}`, address }));
  const config = join(directory, 'cluster.yaml');
  const treasury = { id: 'treasury', home: 'S1', initial: accounts.length * funds };
  const cluster = { cluster: 'versus', servers: members, ledger: { initial: 0, accounts: [treasury] } };
  writeFileSync(config, JSON.stringify(cluster)); // JSON is YAML
  const program = [join(checkout, 'apps/paxos-server/bin/synod-paxos-server.js'), '--config', config, '--quiet'];
  const servers = members.map(
    ({ id }) => new Subprocess(process.execPath, [...program, '--id', id, '--data', join(directory, id)]),
  );
  const client = connect({ servers: addresses });
  const { ledger } = client;
  try {
    // An opening also makes its home index the transfers by account.
    const openings = accounts.map((account) => ({ id: nameOf(account), home: `S${1 + (account % members.length)}` }));
    const open = async () => (await ledger.openAccounts(openings)).every((answer) => !(answer instanceof Error));
    await until(open, 'the accounts are open', { ignoreErrors: true });
    const deposits = accounts.map((account) => ({ from: treasury.id, to: nameOf(account), amount: BigInt(funds) }));
    await ledger.transferBatch(deposits, committed);
    /** @type {import('./load.mjs').Bank} */
    const bank = {
      servers,
      async pay({ id, from, to, amount }) {
        const transfer = { id, from: nameOf(from), to: nameOf(to), amount: BigInt(amount) };
        const outcome = await ledger.transfer(transfer, committed);
        return outcome.status !== 'rejected' && outcome.committed;
      },
      async balances() {
        const balances = await Promise.all(accounts.map((account) => ledger.committedBalance(nameOf(account))));
        return balances.map(Number);
      },
      storedBytes: () => bytesBelow(join(directory, 'S1'), /journal/),
    };
    return await underLoad(bank, contender, use);
  } finally {
    await client.close();
    await Promise.all(servers.map((server) => server.kill()));
  }
}
