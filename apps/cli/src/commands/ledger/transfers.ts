import { randomUUID } from 'node:crypto';
import type { LedgerClient, TransferOptions, TransferOutcome, TransferRequest } from '@synod/client';
import { SynodError } from '@synod/kernel';
import { transferErrors } from '../../failure.js';
import { pendingNote, renderPending, renderTransfer, type PendingPayment } from './account-answers.js';
import { creditNote, queueNote, repeatFlags, type ConnectionFlags } from './transfer-notes.js';
import { writeErr, writeFound } from '../write-out.js';

interface Choices extends ConnectionFlags {
  /** In milliseconds. */
  readonly timeout: number;
  readonly json: boolean;
}

interface TransferChoices extends Choices, Pick<TransferOptions, 'short' | 'durability'> {
  readonly id?: string;
  readonly memo?: string;
  readonly requireCommit?: true;
}

type Asked = TransferRequest & { readonly id: string };

/** What `--require-commit` implies: a transfer must not be left in the queue, where it would be paid later. */
export const committing = { short: 'reject', durability: 'committed' } as const;

/** `synod transfer` */
export async function transfer(
  ledger: LedgerClient,
  choices: TransferChoices,
  from: string,
  to: string,
  amount: bigint,
): Promise<void> {
  const { id = randomUUID(), memo, short, durability, requireCommit, json } = choices;
  if (requireCommit && (short !== committing.short || durability !== committing.durability)) {
    throw new SynodError(
      'invalid_argument',
      '--require-commit cannot be used with --short queue or --durability local',
    );
  }
  const asked = { id, from, to, amount, memo };
  const deadline = performance.now() + choices.timeout;
  let outcome = await ledger.transfer(asked, { short, durability }).catch(advise(`repeat it with ${repeatFlags(id)}`));
  if (requireCommit) {
    outcome = await awaitBlock(ledger, asked, outcome, deadline);
    const { committed, reasonCode } = outcome;
    if (!committed) throw transferErrors.with(notCommitted(asked, outcome, choices), { reasonCode });
  }
  await writeFound({ ...asked, ...outcome }, { json, render: renderTransfer });
  if (json) return;
  if (outcome.status === 'pending') writeErr(`${queueNote(asked, choices)}\n`);
  if (lacksBlock(outcome)) writeErr(`${creditNote(asked)}\n`);
}

/** `synod account pending` */
export async function pending(ledger: LedgerClient, { json }: Choices, account: string): Promise<void> {
  const transfers: PendingPayment[] = [];
  for await (const waiting of ledger.pending(account)) {
    const isFirst = transfers.length === 0;
    const reasonCode = isFirst ? (await ledger.lookup(account, waiting.id))?.reasonCode : 'behind_pending';
    transfers.push({ ...waiting, reasonCode });
  }
  await writeFound({ account, transfers }, { json, render: () => renderPending(account, transfers) });
  const note = pendingNote(transfers);
  if (note && !json) writeErr(`${note}\n`);
}

/** `synod account withdraw`. It succeeds only if the transfer will never be paid. */
export async function withdraw(ledger: LedgerClient, { json }: Choices, account: string, id: string): Promise<void> {
  const outcome = await ledger.withdraw(account, id).catch(advise('repeat the command to find out'));
  if (outcome.status !== 'rejected') {
    throw new SynodError('refused', `${nameOf({ id, from: account })} was already paid, and cannot be withdrawn`);
  }
  const render = (): string[] => [`${nameOf({ id, from: account })} will never be paid: ${outcome.reason}`];
  await writeFound({ account, ...outcome }, { json, render });
}

/** Repeats an executed transfer until a block holds it, because its home waits only 2 s for a majority. */
async function awaitBlock(
  ledger: LedgerClient,
  asked: Asked,
  first: TransferOutcome,
  deadline: number,
): Promise<TransferOutcome> {
  let outcome = first;
  while (lacksBlock(outcome)) {
    const timeoutMs = deadline - performance.now();
    if (timeoutMs <= 0) break;
    try {
      outcome = await ledger.transfer(asked, { ...committing, timeoutMs });
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      // Even a definite error is only about the repeat. The transfer stays executed.
      break;
    }
  }
  return outcome;
}

/** Only a rejection is final. A transfer that is pending, or in no block yet, may still reach its receiver. */
function notCommitted(asked: Asked, outcome: TransferOutcome, flags: ConnectionFlags): SynodError {
  const { status, reason } = outcome;
  if (status === 'rejected') {
    return new SynodError('refused', `${nameOf(asked)} is rejected: ${reason}; another attempt needs a new id`);
  }
  if (status === 'pending') {
    const message = `${nameOf(asked)} was queued by an earlier request\n${queueNote(asked, flags)}`;
    return new SynodError('not_ready', message, { definite: false });
  }
  const problem = `${nameOf(asked)} is executed, but no majority has committed it yet`;
  return new SynodError('no_quorum', `${problem}; repeat it with ${repeatFlags(asked.id)}`, { definite: false });
}

function lacksBlock({ status, committed }: TransferOutcome): boolean {
  return (status === 'local' || status === 'consensus') && !committed;
}

function nameOf({ id, from }: Pick<Asked, 'id' | 'from'>): string {
  return `transfer ${JSON.stringify(id)} of ${from}`;
}

/** Adds the next step to an error whose outcome is unknown. */
function advise(step: string): (error: unknown) => never {
  return (error) => {
    if (!(error instanceof SynodError) || error.definite) throw error;
    throw new SynodError(error.code, `${error.message}; ${step}`, { definite: false, cause: error });
  };
}
