import assert from 'node:assert/strict';
import { setMaxListeners } from 'node:events';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { SynodError, type TransferOutcome } from '@synod/client';
import { until } from '@synod/kernel/testing';
import type { Durability, Transfer } from '@synod/ledger';
import { seededRandom } from '@synod/simulator';
import type { LocalCluster } from '../src/local/local-cluster.js';
import { temporaryCluster, type TemporaryCluster } from '../src/local/temporary-cluster.js';
import { settleAll } from '../src/settle-all.js';
import { auditCluster } from '../test/audit-cluster.js';

const seed = Number(process.env['SEED'] ?? 20_270_104);
const homes = ['S1', 'S2', 'S3'];
/** The balances are so low that many groups need a round, and some are rejected. */
const initial = 300;
const accounts = homes.flatMap((home) => ['a', 'b'].map((name) => ({ id: `${home}${name}`, home, initial })));
const callersPerAccount = 3;
const answersBetweenKills = 60;

interface Group {
  readonly home: string;
  readonly parts: readonly Transfer[];
  readonly durability: Durability;
  /** The first answer; undefined while the outcome is unknown. */
  outcome?: TransferOutcome;
}

let temporary: TemporaryCluster;
let cluster: LocalCluster;
beforeAll(async () => {
  temporary = await temporaryCluster(homes.length, { accounts });
  cluster = temporary.local;
}, 60_000);
afterAll(() => temporary?.close());

/** Callers that each make one group after another, and repeat a group until it is answered. */
class Callers {
  readonly groups: Group[] = [];
  answers = 0;
  unknownOutcomes = 0;
  #calls = new AbortController();
  #isStopping = false;

  async run(): Promise<void> {
    const callers = accounts.flatMap((account) =>
      Array.from({ length: callersPerAccount }, (_, i) => this.#call(account, `${account.id}-${i}`)),
    );
    await Promise.all(callers).finally(() => this.stop());
  }

  /** Lets each caller finish its present group. */
  stop(): void {
    this.#isStopping = true;
  }

  /** Cancels the open calls, so that the callers see unknown outcomes, which the client's own retries would hide. */
  cancelCalls(): void {
    const calls = this.#calls;
    this.#calls = new AbortController();
    calls.abort();
  }

  async #call({ id: from, home }: (typeof accounts)[number], caller: string): Promise<void> {
    const random = seededRandom(seed, caller);
    const pick = <T>(items: readonly T[]): T => items[Math.floor(random() * items.length)]!;
    const receivers = accounts.filter(({ id }) => id !== from);
    for (let n = 0; !this.#isStopping; n++) {
      // A stored record of single transfers closes at 64 entries.
      const parts = Array.from({ length: pick([1, 2, 2, 3, 5, 8, 70, 100]) }, (_, i) => {
        return { id: `${caller}-${n}/${i}`, from, to: pick(receivers).id, amount: pick([1n, 2n, 3n]) };
      });
      const group: Group = { home, parts, durability: pick(['local', 'committed'] as const) };
      this.groups.push(group);
      while (!group.outcome) await this.#try(group);
      this.answers++;
    }
  }

  async #try(group: Group): Promise<void> {
    const { signal } = this.#calls;
    setMaxListeners(0, signal);
    try {
      const options = { durability: group.durability, signal, timeoutMs: 60_000 };
      group.outcome = await cluster.ledger.transferGroup(group.parts, options);
    } catch (error) {
      if (!(signal.aborted && error instanceof SynodError && error.code === 'cancelled')) throw error;
      if (!error.definite) this.unknownOutcomes++;
    }
  }
}

/** Kills each server alone, and then all at once. */
async function killInTurn(callers: Callers): Promise<void> {
  const first = Math.floor(seededRandom(seed, 'kills')() * homes.length);
  const singly = homes.map((_, i) => [homes[(first + i) % homes.length]!]);
  const progress = () => {
    const goal = callers.answers + answersBetweenKills;
    return until(() => callers.answers >= goal, 'more groups are answered');
  };
  for (const victims of [...singly, homes]) {
    await progress();
    await Promise.all(victims.map((server) => cluster.crash(server)));
    callers.cancelCalls();
    await Promise.all(victims.map((server) => cluster.restart(server)));
  }
  await progress();
}

/** The height of the block of each committed transfer, by its id. */
async function heightsAt(server: string): Promise<Map<string, number>> {
  const heights = new Map<string, number>();
  for await (const { height, entries } of cluster.ledger.blocks(server)) {
    for (const { value } of entries) {
      assert(!heights.has(value.id), `${value.id} is paid twice`);
      heights.set(value.id, height);
    }
  }
  return heights;
}

test(`under kill -9, each group lies whole in one block or is rejected, and the money is conserved (SEED=${seed})`, async () => {
  const callers = new Callers();
  await settleAll([callers.run(), killInTurn(callers).finally(() => callers.stop())]);
  const { groups } = callers;
  const executed = groups.filter(({ outcome }) => outcome!.status !== 'rejected');
  const rejected = groups.filter(({ outcome }) => outcome!.status === 'rejected');
  const committed = executed.filter(({ outcome }) => outcome!.committed);
  expect(callers.unknownOutcomes).toBeGreaterThan(0);
  expect(committed.length).toBeGreaterThan(0);

  // This check comes before the repeats, which would pay a lost group again.
  await cluster.settle(homes);
  const heightsBefore = await heightsAt('S1');
  for (const { id } of committed.flatMap(({ parts }) => parts)) assert(heightsBefore.has(id), `${id} is lost`);

  const repeats = await Promise.all(
    groups.map(({ parts }) => cluster.ledger.transferGroup(parts, { durability: 'committed', timeoutMs: 60_000 })),
  );
  const fate = ({ id, status, sequence }: TransferOutcome) => `${id} ${status} ${sequence}`;
  expect(repeats.map(fate)).toEqual(groups.map(({ outcome }) => fate(outcome!)));
  await cluster.reached(Math.max(...repeats.map(({ height }) => height)), homes);

  const heights = await heightsAt('S1');
  for (const { parts, outcome } of groups) {
    const blocks = [...new Set(parts.map(({ id }) => heights.get(id)))];
    assert.equal(blocks.length, 1, `${outcome!.id} is divided among the blocks ${blocks.join(', ')}`);
    assert.equal(blocks[0] === undefined, outcome!.status === 'rejected', `${fate(outcome!)} has block ${blocks[0]}`);
  }
  const entries = executed.flatMap(({ home, parts, outcome }) =>
    parts.map((value, i) => ({ owner: home, sequence: outcome!.sequence + i, value })),
  );
  expect(await auditCluster(cluster, { executed: entries, refused: rejected.flatMap(({ parts }) => parts) })).toEqual(
    [],
  );
  const { balances } = await cluster.ledger.balanceMap('S1');
  expect(balances.reduce((sum, { committed }) => sum + committed, 0n)).toBe(BigInt(initial * accounts.length));
}, 120_000);
