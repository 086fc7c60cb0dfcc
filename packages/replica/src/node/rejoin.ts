// Helpers for an instance (a server with `discover`) that is removed and rejoins on an empty store. The real server and
// the simulator share them.
import { ByteWriter, SynodError } from '@synod/kernel';
import { multiKeys, multiRecordCodec } from '@synod/paxos/multi';

export function isRemoval(error: unknown): boolean {
  return error instanceof SynodError && error.code === 'removed';
}

/** The record that tells an empty store that a cluster exists, so that it joins and never bootstraps a second one. */
export function rejoinRecord(): { key: string; value: Uint8Array } {
  const writer = new ByteWriter();
  const pledge = { type: 'pledge', round: 0, plan: undefined, vote: undefined, knowsCluster: true } as const;
  multiRecordCodec.encode(multiKeys.pledge, pledge, writer);
  return { key: multiKeys.pledge, value: writer.finish() };
}
