// The same transfers for every bank, the checks that each bank keeps the same rules, and what a transfer costs.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { closedLoop } from '../closed-loop.mjs';
import { cpuMs, memoryBytes, withChildren } from '../processes.mjs';

/**
 * @typedef {{ id: string, from: number, to: number, amount: number }} Transfer
 * @typedef {{ inFlight: number, hasHotPayer?: boolean, checkout?: string }} Contender
 * @typedef {(contender: Contender, directory: string, use: import('../embedded.mjs').Use) => Promise<unknown>} Start
 * @typedef {object} Bank Each of its `accounts` begins with `funds`.
 * @property {{ pid: number | undefined }[]} servers
 * @property {(transfer: Transfer) => Promise<boolean>} pay Resolves to whether two servers have the paid transfer on disk.
 * @property {() => Promise<number[]>} balances In the order of `accounts`.
 * @property {() => number} storedBytes Of one server, without its write-ahead log, whose space is used again.
 */

export const accounts = Array.from({ length: 1_000 }, (_, i) => i + 1);
export const funds = 1_000_000_000;

/**
 * Gives `use` the function that puts load on the bank. Rejects if the bank breaks a rule, or ends with a wrong balance.
 *
 * @param {Bank} bank
 * @param {Contender} contender
 * @param {import('../embedded.mjs').Use} use
 */
export async function underLoad(bank, { inFlight, hasHotPayer }, use) {
  await checkRules(bank);
  const expected = new Map(accounts.map((account) => [account, funds]));
  /** @type {(account: number, amount: number) => unknown} */
  const credit = (account, amount) => expected.set(account, Number(expected.get(account)) + amount);
  const storedAtFirst = bank.storedBytes();
  let paid = 0;
  const payOne = async () => {
    const transfer = randomTransfer(hasHotPayer);
    assert(await bank.pay(transfer), 'a covered transfer was not paid');
    credit(transfer.from, -transfer.amount);
    credit(transfer.to, transfer.amount);
    paid++;
    return 1;
  };
  const result = await use(async (times) => {
    const before = { paid, cpuMs: cpuMs(withChildren(bank.servers)) };
    const figures = await closedLoop(payOne, { inFlight, ...times });
    const processes = withChildren(bank.servers);
    const costs = {
      cpuMicroseconds: (1_000 * (cpuMs(processes) - before.cpuMs)) / (paid - before.paid),
      diskBytes: (bank.storedBytes() - storedAtFirst) / paid,
      memoryMiB: memoryBytes(processes) / 2 ** 20,
    };
    return { ...figures, ...costs };
  });
  assert.deepEqual(await bank.balances(), [...expected.values()], 'the balances differ from the paid transfers');
  return result;
}

/** @param {Bank} bank Its balances end as they began. */
async function checkRules(bank) {
  assert(!(await bank.pay({ id: randomUUID(), from: 1, to: 2, amount: funds + 1 })), 'an overdraft was paid');
  const repeated = { id: randomUUID(), from: 1, to: 2, amount: 7 };
  assert(await bank.pay(repeated), 'a covered transfer was not paid');
  assert(await bank.pay(repeated), 'a repeated transfer was not reported as paid');
  assert(await bank.pay({ id: randomUUID(), from: 2, to: 1, amount: 7 }), 'a covered transfer was not paid');
  assert.equal((await bank.balances())[0], funds, 'an id was paid twice');
}

/** @type {(hasHotPayer?: boolean) => Transfer} */
function randomTransfer(hasHotPayer) {
  const upTo = (/** @type {number} */ most) => 1 + Math.floor(Math.random() * most);
  const from = hasHotPayer ? 1 : upTo(accounts.length);
  const other = upTo(accounts.length - 1);
  return { id: randomUUID(), from, to: other < from ? other : other + 1, amount: upTo(100) };
}

/** @type {(folder: string, leftOut?: RegExp) => number} A file that its server deletes meanwhile counts as empty. */
export function bytesBelow(folder, leftOut) {
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) => !leftOut?.test(name));
  const sizes = names.map((name) => statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0);
  return sizes.reduce((sum, size) => sum + size, 0);
}
