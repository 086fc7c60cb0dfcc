// Why a disk cannot act under its server's id, and what the operator can do about it.
import { SynodError, type NodeId } from '@synod/kernel';
import { ifNeverServed } from '../membership/disk-registration.js';
import { memberOf, type Config } from './model.js';
import type { MultiOptions } from './protocol.js';
import type { MultiRecord } from './records.js';

export type DiskEnd = NonNullable<MultiRecord<'identity'>['end']>;

const keepData = 'Keep this one until the server is back';

/**
 * The error code and message with which a formerly admitted disk stops, when the membership `config` does not include
 * it.
 */
export function endOfMember({ self, instance }: MultiOptions, disk: string, config: Config): DiskEnd {
  const successor = memberOf(config, self);
  // The cluster was bootstrapped with another disk under this server's id.
  if (successor?.since === 0) return { code: 'disk_lost', reason: unknownDisk(self, 'the cluster').message };
  if (successor?.replaces) {
    const reason = `${self} was replaced in block ${successor.since} by disk ${successor.disk} at ${successor.address}`;
    return { code: 'replaced', reason: `${reason}: this disk (${disk}) is no longer a member` };
  }
  // A server with the option `instance` needs no advice, because it normally rejoins on an empty store by itself.
  if (instance) return { code: 'removed', reason: `${self} was removed from the cluster` };
  const advice = 'To add it again, start it with `join` and an empty data directory';
  return { code: 'removed', reason: `${self} was removed from the cluster. ${advice}. ${keepData}` };
}

/** The error for a disk that was never admitted, and whose server id is not in the membership. */
export function notAMember(self: NodeId): SynodError {
  const advice = 'To add it, start it with `join` and an empty data directory';
  return new SynodError('removed', `${self} is not a member of the cluster. ${advice}. ${keepData}`);
}

/** The error for a server that starts on a different disk than the one that `witness` has recorded for it. */
export function unknownDisk(self: NodeId, witness: string): SynodError {
  return new SynodError(
    'disk_lost',
    `${self} starts with a disk that ${witness} does not know (it remembers another one): its promises ` +
      'are lost, so it cannot rejoin the cluster. Mount its data directory as it was when it last ran (not an older ' +
      'backup), replace the server, or remove it and let it join again. If a majority of the disks is lost, use ' +
      '`synod recover` or `synod restore`. ' +
      ifNeverServed,
  );
}
