// node e2e/long-runs/many-accounts.mjs [ACCOUNTS] [TRANSFERS]
// Opens accounts on three local ledger servers and pays between them. Prints how long opening, statements and a restart
// take, and the resident memory of the restarted server (Linux).
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { temporaryCluster } from '@synod/lab/internal/cluster';

const [accounts = 100_000, transfers = 1_000_000] = process.argv.slice(2).map(Number);
const batch = 10_000;
const timeoutMs = 300_000;
const { local, close } = await temporaryCluster(3, { initial: 1_000_000_000 });
const { ledger } = local;
try {
  const all = Array.from({ length: accounts }, (_, i) => ({ id: `c${i}`, home: `S${1 + (i % 3)}` }));
  await timed(`open ${accounts} accounts`, () => ledger.openAccounts(all, { timeoutMs }));
  await restart();
  await timed(`${transfers} committed transfers`, async () => {
    for (let first = 0; first < transfers; first += batch) {
      const some = Array.from({ length: Math.min(batch, transfers - first) }, (_, i) => transferAt(first + i));
      const results = await ledger.transferBatch(some, { durability: 'committed', short: 'reject', timeoutMs });
      assert(results.every((result) => 'sequence' in result && result.sequence > 0));
    }
  });
  await timed('the first statement after them', () => checkStatement('c0'));
  await timed('open one more account', () => ledger.openAccount({ id: 'late', home: 'S1' }));
  await timed('a statement', () => checkStatement('c3'));
  await timed('the longest statement', () => checkStatement('S1'));
  await restart();
  await timed('a statement after the restart', () => checkStatement('c6'));
} finally {
  await close();
}

/**
 * Funds each account, and then lets each pay another in turn.
 * @param {number} i
 */
function transferAt(i) {
  if (i < accounts) return { from: `S${1 + (i % 3)}`, to: `c${i}`, amount: 1000n };
  return { from: `c${i % accounts}`, to: `c${(i + 1 + Math.floor(i / accounts)) % accounts}`, amount: 1n };
}

/** @param {string} account */
async function checkStatement(account) {
  let last;
  for await (const movement of ledger.statement(account, { timeoutMs })) last = movement;
  assert.equal(last?.balance, (await ledger.balance(account)).committed);
  return `${last?.number} movements`;
}

async function restart() {
  await local.crash('S1');
  await timed('restart S1 after SIGKILL', async () => {
    await local.restart('S1');
    const children = execFileSync('ps', ['-ww', '-o', 'rss=,args=', '--ppid', String(process.pid)], {
      encoding: 'utf8',
    });
    return `${Math.round(Number(/^ *(\d+) .*--id S1 /m.exec(children)?.[1]) / 1024)} MiB resident`;
  });
}

/**
 * @param {string} what
 * @param {() => Promise<unknown>} work
 */
async function timed(what, work) {
  const began = performance.now();
  const note = await work();
  console.log(`${what}: ${Math.round(performance.now() - began)} ms${typeof note === 'string' ? `, ${note}` : ''}`);
}
