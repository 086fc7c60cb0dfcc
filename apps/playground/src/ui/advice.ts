// The two transfers with which a person gets a first block from a new bank.
import type { Action, Script } from '../run/script.js';

interface Advice {
  readonly transfer: Extract<Action, { type: 'transfer' }>;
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

function isSameTransfer(action: Action, advised: Advice['transfer'] | undefined): boolean {
  if (action.type !== 'transfer' || !advised) return false;
  return action.from === advised.from && action.to === advised.to && action.amount === advised.amount;
}
