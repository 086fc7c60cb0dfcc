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
      const context = new Context(
        options.instance ? { ...options, founders: restoredFounders(reader) } : options,
        reader,
        now,
      );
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

/** An instance has no list of founders, unless a restore has written one for a disk that is not admitted yet. */
function restoredFounders(reader: RecordReader<MultiRecord>): MultiOptions['founders'] {
  const identity = reader.get(multiKeys.identity) as MultiRecord<'identity'> | undefined;
  const config = (reader.get(multiKeys.log) as MultiRecord<'log'> | undefined)?.head.config;
  return identity?.since === undefined && config?.height === 0 ? config.members : [];
}
