import { historyRecord, quorumSize, type NodeId } from '@synod/kernel';
import { lifecycleSystem, type System } from '@synod/simulator';
import { registerMachine } from '../machine.js';
import type { RegisterProtocol } from '../protocol.js';
import { nameInKey, registerKeys, registerRecordCodec, type RegisterRecord } from '../replica/records.js';
import { registerSystem } from './register-system.js';

type Records = ReadonlyMap<string, Uint8Array>;

/**
 * Runs registers in the lifecycle simulation, whose operator makes mistakes with disks. That simulation traces data by
 * unique *words*. Here each word is the key of a register that is written once.
 */
export const registerLifecycle: System = lifecycleSystem<RegisterProtocol>({
  name: registerSystem.name,
  subjectOf: (message) => registerSystem.subjectOf(message),
  isDynamic: false,
  create({ nodes, simulation, holds }) {
    const set = { writer: 'any', replicas: nodes };
    // Half of the seeds run with a layout, as servers do, so that a majority of the group makes the cluster id. The
    // others run without one, as a machine that is used as a library may.
    const addresses = nodes.map((id) => ({ id, address: id }));
    const first = { nodes: addresses, registers: [{ key: '*', ...set }], tokens: [], fingerprints: ['first'] };
    const layouts = simulation.seed % 2 === 0 ? { first } : undefined;
    // A disk may store its first register in the same write as its cluster id. If a crash loses that write, the disk
    // has neither, and may rightly join another cluster. So such registers are reported to `holds` only once they are
    // durable.
    const firstWords = new Map(nodes.map((node) => [node, new Set<string>()]));
    const countDurable = (node: NodeId): void => {
      for (const key of firstWords.get(node)!) {
        if (!simulation.durable(node).has(key)) continue;
        firstWords.get(node)!.delete(key);
        holds(node, nameInKey(key));
      }
    };
    return {
      define(self, { role }, random) {
        countDurable(self);
        const replacement = role === 'replacement';
        return registerMachine({
          self,
          members: nodes,
          replicaSetOf: () => set,
          replicaSets: [set],
          replacement,
          layouts,
          random,
        });
      },
      observer: (node) => ({
        stepped(_input, { persist }) {
          for (const { key, value } of persist) {
            if (value?.kind !== 'cell') continue;
            if (simulation.durable(node).has(historyRecord.key)) holds(node, nameInKey(key));
            else firstWords.get(node)!.add(key);
          }
        },
        written: () => countDurable(node),
      }),
      write(node, key, done) {
        simulation.invoke(node, { type: 'write', key, value: Uint8Array.of(1) }, ({ type }) => {
          if (type === 'written') done();
        });
      },
      read(node, key, done) {
        simulation.invoke(node, { type: 'read', key }, (result) => {
          if (result.type !== 'value') return;
          if (result.value) holds(node, key);
          done();
        });
      },
      replace(by, node) {
        const own = decode(simulation.durable(node), registerKeys.node);
        if (own?.kind !== 'node' || own.standing !== 'waiting') return;
        simulation.invoke(by, { type: 'replace', node, disk: own.identity, address: node });
      },
      restore,
      wordsIn: (records) => [...records.keys()].filter((key) => key.startsWith(registerKeys.cell(''))).map(nameInKey),
      serverAmong(disks) {
        const present = [...disks.keys()].filter((id) => isPresent(id, disks, nodes));
        return present.length === disks.size && present.length >= quorumSize(nodes.length) ? present[0] : undefined;
      },
    };
  },
});

/** Keeps the records that `synod restore` keeps: the cells and their replica sets, but nothing about disks. */
export function restore(records: Records): Records {
  return new Map([...records].filter(([key]) => /^state\/register\/(cell|set)\//.test(key)));
}

/** Whether a disk is admitted, and no other node knows a different one under its name. */
function isPresent(id: NodeId, disks: ReadonlyMap<NodeId, Records>, nodes: readonly NodeId[]): boolean {
  const records = disks.get(id)!;
  const own = decode(records, registerKeys.node);
  if (own?.kind !== 'node' || own.standing !== 'member') return false;
  const isKnown = nodes.every((other) => other === id || records.has(registerKeys.known(other)));
  if (!isKnown && !records.has(registerKeys.replacement(id))) return false;
  return [...disks.values()].every((other) => {
    const known = decode(other, registerKeys.replacement(id)) ?? decode(other, registerKeys.peer(id));
    return (
      (known?.kind === 'replacement' ? known.disk : known?.kind === 'peer' ? known.identity : own.identity) ===
      own.identity
    );
  });
}

function decode(records: Records, key: string): RegisterRecord | undefined {
  const bytes = records.get(key);
  return bytes && registerRecordCodec.decode(key, bytes);
}
