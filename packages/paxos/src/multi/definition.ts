import type { MachineDefinition, RecordReader } from '@synod/kernel';
import { Context } from './context.js';
import { multiRecordCodec } from './encoding.js';
import { MultiPaxos } from './machine.js';
import type { MultiOptions, MultiProtocol } from './protocol.js';
import { multiKeys, type MultiRecord } from './records.js';

/**
 * A replicated log on Multi-Paxos, with snapshots and changes of membership (docs/internals/replica.md).
 *
 * @param onStart - Receives the machine after each recovery. Its owner reads blocks and snapshots from `context`, and
 *   changes them only through commands.
 */
export function multiPaxos(
  options: MultiOptions,
  onStart: (machine: MultiPaxos) => void,
): MachineDefinition<MultiProtocol> {
  return {
    codec: multiRecordCodec,
    live: multiKeys.live,
    recover(reader, now) {
      const context = new Context(optionsAtStart(options, reader), reader, now);
      return {
        add(_key, record) {
          if (record.type === 'log') context.log.recover(record);
          if (record.type === 'snapshots') context.snapshots.recover(record);
          if (record.type === 'peer') context.identity.recoverPeer(record);
        },
        build() {
          context.identity.recovered();
          const machine = new MultiPaxos(context);
          onStart(machine);
          return machine;
        },
      };
    },
  };
}

/**
 * The options that apply to this start. A disk that was restored from a backup bootstraps the cluster with the initial
 * members (`founders`) that the restore has written, even if the options tell it to join or to replace a server.
 */
function optionsAtStart(options: MultiOptions, reader: RecordReader<MultiRecord>): MultiOptions {
  if (options.instance) return { ...options, founders: restoredFounders(reader) };
  const wouldApply = options.join !== undefined || options.replacement === true;
  if (!wouldApply || !options.isRestored?.()) return options;
  // A restored disk must bootstrap instead of joining. Joining needs a leader, and the other restored servers may be
  // unable to elect one until this server has recorded their disks.
  const founders = restoredFounders(reader);
  return founders.length > 0 ? { ...options, founders, replacement: false } : options;
}

/**
 * The initial members that are stored on a disk that is not admitted yet, normally by a restore. Empty if there are
 * none.
 */
function restoredFounders(reader: RecordReader<MultiRecord>): MultiOptions['founders'] {
  const identity = reader.get(multiKeys.identity) as MultiRecord<'identity'> | undefined;
  const config = (reader.get(multiKeys.log) as MultiRecord<'log'> | undefined)?.head.config;
  return identity?.since === undefined && config?.height === 0 ? config.members : [];
}
