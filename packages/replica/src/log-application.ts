import { hash as digest } from 'node:crypto';
import { messageCodec, replicatedLog, type ValueCodec } from '@synod/paxos';
import { RequestGate, systemRandom, type Application, type Instruments } from '@synod/server/embed';
import type { Applier } from './applier.js';
import type { ReplicaOptions } from './options.js';
import type { Log, OutcomeRecords } from './outcome-records.js';

const textCodec: ValueCodec<string> = {
  write: (writer, text) => void writer.text(text),
  read: (reader) => reader.text(),
  size: (text) => Buffer.byteLength(text),
};

interface LogOptions extends Pick<ReplicaOptions<never, never>, 'cluster' | 'servers' | 'id' | 'replacement'> {
  readonly quorumTimeoutMs: number;
}

/** All that makes a server one of a replicated log. `applier` gets what is committed while it runs. */
export function logApplication(
  { cluster, servers, id, replacement, quorumTimeoutMs }: LogOptions,
  { members, ...instruments }: Instruments,
  applier: Pick<Applier<never, never>, 'arrive' | 'applyArrived'>,
  records: OutcomeRecords,
): Application<Log> {
  const names = servers.map((server) => server.id);
  const configuration = names.join(' ');
  const door = new RequestGate<Log>({ members, ...instruments });
  const log = replicatedLog({
    self: id,
    members: names,
    genesis: digest('sha256', `${cluster} ${configuration}`, 'hex'),
    codec: textCodec,
    random: systemRandom,
    timing: { noQuorumMs: quorumTimeoutMs },
    replacement,
    onBlock: (block) => applier.arrive(block),
    onDisk: (disk) => members.setDisk(disk),
    onMember: (server, { height, disk, address }) => members.setMember(server, { since: height, disk, address }),
  });
  return {
    fingerprint: configuration,
    store: {
      format: 'replica-1',
      configuration,
      difference: (before) => (before === configuration ? undefined : `servers ${before}, not ${configuration}`),
      whenDamaged:
        'Restore the data directory as it was when the server last ran, or replace the server: it cannot start with ' +
        'an empty one.',
    },
    definition: records.attach(log, () => applier.applyArrived()),
    codec: messageCodec(textCodec),
    subjectOf: ({ height }) => `height ${height}`,
    failpointTypes: [],
    door,
    services: [],
    async replace(change) {
      const { height, sequence } = await door.ask({ type: 'replace', change }, 'replaced');
      return { type: 'block', height, sequence };
    },
    ready: async () => (await door.ask({ type: 'status' }, 'status')).ready,
    async recovered() {
      const { height } = await door.ask({ type: 'status' }, 'status');
      return { text: `block ${height}`, fields: { height: String(height) } };
    },
  };
}
