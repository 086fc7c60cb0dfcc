import { invariant, type NodeId } from '@synod/kernel';
import type { Holdings } from '../ledger-audit.js';
import type { LedgerProtocol, LedgerStatus } from '../protocol.js';
import type { SimulatedBank } from './simulated-bank.js';

/**
 * Runs the simulation until the ledger is at rest: all surviving servers have the last committed block, and no queue's
 * first transfer could be paid even if all local logs were committed. Then checks each server's state against the
 * audit. Throws if settling takes longer than `within` ms, or if the audit finds a problem.
 */
export function settle(bank: SimulatedBank, within: number): void {
  const { simulation, audit } = bank;
  const end = simulation.now + within;
  for (let states = bank.states(); !isSettled(bank, states); states = bank.states()) {
    invariant(simulation.now < end, `settled within ${within} ms`);
    const isUnknownToAll = states.every(({ height }) => height < audit.chain.length);
    if (isUnknownToAll) askForLastBlock(bank);
    simulation.run({ for: 1000 });
  }
  for (const server of bank.surviving) checkBlocks(bank, server);
  audit.ended(
    new Map(bank.servers.map((server) => [server, bank.isLost(server) ? undefined : holdings(bank, server)])),
  );
  invariant(audit.problems.length === 0, audit.problems.join('\n'));
}

/**
 * Makes the survivors learn the last block, which may be known as committed only to a proposer that has stopped
 * permanently. An idle cluster starts no round by itself, but a read that asks a majority must finish that block.
 */
function askForLastBlock(bank: SimulatedBank): void {
  const read = { type: 'balance', account: bank.accounts[0]!.id, requireMajority: true } as const;
  bank.simulation.invoke(bank.nodeOf(bank.surviving[0]!), read);
}

function isSettled(bank: SimulatedBank, states: readonly LedgerStatus[]): boolean {
  if (new Set(states.map(({ height, hash }) => `${height} ${hash}`)).size > 1) return false;
  if (states.some(({ height }) => height < bank.audit.chain.length)) return false;
  if (states.some(({ undecided, round, missing }) => undecided > 0 || round !== undefined || missing)) return false;
  if (isRoundInFlight(bank)) return false;
  const logs = bank.surviving.map((server) => bank.ask(server, { type: 'log' }, 'log').log);
  const balances = new Map(bank.accounts.map(({ id, initial }) => [id, initial]));
  const executed = [...bank.audit.chain, ...logs].flatMap(({ entries }) => entries);
  for (const { value } of executed) {
    balances.set(value.from, (balances.get(value.from) ?? 0n) - value.amount);
    balances.set(value.to, (balances.get(value.to) ?? 0n) + value.amount);
  }
  const heads = new Map(logs.flatMap(({ pending }) => pending.toReversed()).map((head) => [head.from, head]));
  return [...heads.values()].every(({ from, amount }) => balances.get(from)! < amount);
}

/** On a slow link, the logs and the block of a round can still be travelling after its proposer has given up. */
function isRoundInFlight({ simulation }: SimulatedBank): boolean {
  const messages = simulation.inFlight.map(({ message }) => message as LedgerProtocol['message']);
  return messages.some(({ type }) => type === 'promise' || type === 'accept');
}

/** Checks that the server can return the whole chain, including the blocks that it once skipped by a snapshot. */
function checkBlocks(bank: SimulatedBank, server: NodeId): void {
  const { chain } = bank.audit;
  for (let next = 1; next <= chain.length;) {
    const { blocks } = bank.ask(server, { type: 'blocks', from: next, limit: chain.length }, 'blocks');
    invariant(blocks[0]?.height === next, `${server} holds block ${next}`);
    for (const block of blocks) bank.audit.committed(server, block);
    next += blocks.length;
  }
}

function holdings(bank: SimulatedBank, server: NodeId): Holdings {
  const { log } = bank.ask(server, { type: 'log' }, 'log');
  const { map } = bank.ask(server, { type: 'balance-map' }, 'balance-map');
  invariant(log.height === map.height, `${server} is quiet`);
  for (const { account, home } of map.balances) {
    invariant(home === bank.home(account), `${server} takes ${home} for the home of ${account}`);
  }
  return {
    height: log.height,
    log: log.entries,
    balances: new Map(map.balances.map(({ account, spendable }) => [account, spendable])),
  };
}
