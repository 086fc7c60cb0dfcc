// The transfers that the page suggests: two that get a first block from a new bank, and otherwise one that can be paid.
import type { ServerView } from '../run/records.js';
import type { Action, Script } from '../run/script.js';

export type TransferAction = Extract<Action, { type: 'transfer' }>;

const usualAmount = 60;

interface Advice {
  readonly transfer: TransferAction;
  readonly text: string;
}

const steps: readonly Advice[] = [
  {
    transfer: { type: 'transfer', from: 'S2', to: 'S1', amount: '60' },
    text: 'Transfer 60 from S2 to S1. S2 has the money, so it needs no message.\n\nThen transfer 150 from S1 to S2, which takes a round of Paxos and commits a block.',
  },
  {
    transfer: { type: 'transfer', from: 'S1', to: 'S2', amount: '150' },
    text: 'Now transfer 150 from S1 to S2. S1 knows of only 100, so it is short. It leads a round of Paxos, and commits a block that brings it the 60.',
  },
];

/** The next step. Undefined after the last one, and once a person has done anything else, because it might then fail. */
export function adviceFor({ setup, actions }: Script): Advice | undefined {
  if (setup.system !== 'bank' || setup.file) return undefined;
  const isFollowed = actions.every(({ action }, index) => isSameTransfer(action, steps[index]?.transfer));
  return isFollowed ? steps[actions.length] : undefined;
}

/** A transfer from the first server that can pay the usual amount at once, or else from the one that can pay most. */
export function payableTransfer(servers: readonly ServerView[]): TransferAction {
  const amounts = servers.map(payableBy);
  const amount = Math.max(...amounts);
  const from = servers[amounts.indexOf(amount)]!;
  const to = servers.find((server) => server !== from)!;
  // If nobody can pay, the smallest transfer has the best chance after a round.
  return { type: 'transfer', from: from.id, to: to.id, amount: String(Math.max(1, amount)) };
}

function payableBy({ state, isSilent, disk }: ServerView): number {
  const canPay = state === 'running' && !isSilent && disk.fields.Pending?.length === 0;
  return canPay ? Math.min(usualAmount, Number(disk.balance)) : 0;
}

function isSameTransfer(action: Action, advised: Advice['transfer'] | undefined): boolean {
  if (action.type !== 'transfer' || !advised) return false;
  return action.from === advised.from && action.to === advised.to && action.amount === advised.amount;
}
