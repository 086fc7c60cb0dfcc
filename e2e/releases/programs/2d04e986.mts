// Uses of the types of 0.13.0. This file is only compiled.
import { connect, type TransferGroupOptions } from '@synod/client';

const client = connect('127.0.0.1:7001');
const options: TransferGroupOptions = {
  durability: 'committed',
  gather: ['S1', 'S2'],
  signal: AbortSignal.timeout(10_000),
  timeoutMs: 5000,
};

// A payment and its fee share one outcome.
const order = [
  { id: 'order-7', from: 'ann', to: 'shop', amount: 40n },
  { id: 'order-7/fee', from: 'ann', to: 'fees', amount: 1n, memo: 'fee' },
] as const;
const outcome = await client.ledger.transferGroup(order, options);
export const isPaid: boolean = outcome.status !== 'rejected' && outcome.committed;
client.close();
