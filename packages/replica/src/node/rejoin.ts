// What the hosts of an instance share when it is removed and joins afresh.
import { ByteWriter, SynodError } from '@synod/kernel';
import { multiKeys, multiRecordCodec } from '@synod/paxos/multi';

export function isRemoval(error: unknown): boolean {
  return error instanceof SynodError && error.code === 'removed';
}

/** The record that keeps an empty store from founding a cluster. */
export function rejoinRecord(): { key: string; value: Uint8Array } {
  const writer = new ByteWriter();
  const pledge = { type: 'pledge', round: 0, plan: undefined, vote: undefined, knowsCluster: true } as const;
  multiRecordCodec.encode(multiKeys.pledge, pledge, writer);
  return { key: multiKeys.pledge, value: writer.finish() };
}
