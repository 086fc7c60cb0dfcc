import { SynodError, type NodeId } from '@synod/kernel';
import {
  compareTimestamps,
  nameInKey,
  registerKeys,
  registerRecordCodec as codec,
  type RegisterRecord,
} from '@synod/register';
import { loadRegisterConfig, replicationIn, type RegisterConfig } from '@synod/tokens';
import { counted } from '@synod/kernel/internal/narrator';
import { corrupt, recordsIn, type Image, type NewStore, type System } from '@synod/server/internal/backup';
import { format, storeConfiguration } from './store-configuration.js';

/**
 * Registers and tokens. Each register gets the cell with the highest timestamp, which may be a tombstone. Writers read that
 * timestamp before their first write, so their counters continue.
 */
export const registers: System<RegisterRecord> = {
  name: 'registers',
  format,
  codec,
  risk: 'acknowledged writes, deletions and drops that had not reached these nodes, and all registers that they do not hold',

  async check(images) {
    const counters = new Map<string, number>();
    const omissions: string[] = [];
    for (const image of images) {
      const unknownSets = new Set<string>();
      // Cells sort before sets.
      for await (const [key, record] of recordsIn(image, 'state/register/', codec)) {
        if (record.kind === 'set') unknownSets.delete(key);
        const isUnfilled = record.kind === 'node' && record.standing !== 'member';
        if (isUnfilled)
          omissions.push(`all that ${image.server} had yet to copy: its recovery or replacement has not finished`);
        if (record.kind !== 'cell') continue;
        unknownSets.add(registerKeys.set(record.set));
        counters.set(key, Math.max(record.counter, counters.get(key) ?? 0));
      }
      const [unknown] = unknownSets;
      if (unknown) throw corrupt(`the record ${unknown} of ${image.server} is missing`);
    }
    let counterSum = 0;
    for (const counter of counters.values()) counterSum += counter;
    return { summary: counted(counters.size, 'register'), omissions, counterSum };
  },

  async plan(images, configFile) {
    const config = await loadRegisterConfig(configFile);
    const servers = config.servers.map(({ id }) => id);
    const { configuration } = storeConfiguration(config);
    return { id: config.id, servers, configuration, fill: (server, store) => fill(images, config, server, store) };
  },
};

async function fill(
  images: readonly Image[],
  config: RegisterConfig,
  self: NodeId,
  store: NewStore<RegisterRecord>,
): Promise<void> {
  const replicationOf = replicationIn(config);
  const sets = new Map<string, number>();
  for (const image of images) {
    for await (const [key, cell] of recordsIn(image, registerKeys.cell(''), codec)) {
      const replication = replicationOf(nameInKey(key));
      if (!replication) {
        const name = JSON.stringify(nameInKey(key));
        throw new SynodError('config', `the configuration has no replica set for the stored register ${name}`);
      }
      const { writer, replicas } = replication;
      if (cell.kind !== 'cell' || !replicas.includes(self)) continue;
      const name = JSON.stringify([writer, replicas]);
      if (!sets.has(name)) {
        sets.set(name, sets.size + 1);
        store.put(registerKeys.set(sets.size), { kind: 'set', writer, replicas });
      }
      const best = store.get(key);
      if (best?.kind !== 'cell' || compareTimestamps(cell, best) > 0) store.put(key, { ...cell, set: sets.get(name)! });
      await store.pace();
    }
  }
}
