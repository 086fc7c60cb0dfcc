// Judges fixed seeds of the simulation by the relations in test/relations.ts. Keys must not move, so the runs change no layout.
import { afterEach, expect, test } from '@jest/globals';
import { execute, type SimulationControls } from '@synod/simulator';
import { holdingsAfter, noHoldings, type Fact } from '../test/relations.js';
import { registerKeys, registerRecordCodec } from './replica/records.js';
import { RegisterHistory } from './simulation/register-history.js';
import { registerSystem } from './simulation/register-system.js';
import { fullSetsOf, shapeOf } from './simulation/shapes.js';
import { tagOf } from './timestamp.js';

const from = Number(process.env['FROM'] ?? 1);
const end = Reflect.get(RegisterHistory.prototype, 'end');
afterEach(() => void Object.assign(RegisterHistory.prototype, { end }));

/** The relations assume that a disk keeps what it has synced, unless it is lost as a whole. */
const faults = registerSystem.survives.filter((kind) => !['lying-fsync', 'swapped-disk', 'bit-flip'].includes(kind));

/** Returns how many keys had an answer to judge. */
function judgedRun(seed: number): number {
  const planned = registerSystem.plan(seed, { faults });
  const { nodes } = planned;
  const operations = planned.operations.filter(({ type }) => type !== 'apply' && type !== 'replace');
  // Without replacements there are no spare nodes, whose names end with an apostrophe.
  const withoutSpares = planned.faults.filter((fault) => !JSON.stringify(fault).includes("'"));
  const sets = fullSetsOf(shapeOf(seed, nodes), nodes);
  const holdings = new Map([...sets].map(([key, { replicas }]) => [key, noHoldings(replicas)]));
  const note = (key: string, fact: Fact) => holdings.set(key, holdingsAfter(holdings.get(key)!, fact));
  const seen = new Map<string, Uint8Array | undefined>();
  const identities = new Map<string, string | undefined>();
  let simulation: SimulationControls;

  /** Undefined if the record is absent, or has not changed since the last look. */
  function newRecord(server: string, name: string) {
    const bytes = simulation.durable(server).get(name);
    if (bytes === seen.get(`${server} ${name}`)) return undefined;
    seen.set(`${server} ${name}`, bytes);
    return bytes && registerRecordCodec.decode(name, bytes);
  }

  function readDisks(): void {
    for (const server of nodes) {
      const node = newRecord(server, registerKeys.node);
      for (const key of sets.keys()) {
        const isNew = node?.kind === 'node' && (identities.get(server) ?? node.identity) !== node.identity;
        if (isNew) note(key, { kind: 'new disk', server });
        const cell = newRecord(server, registerKeys.cell(key));
        if (cell?.kind === 'cell') note(key, { kind: 'stored', server, tag: tagOf(cell) });
        if (node?.kind === 'node') note(key, { kind: 'standing', server, standing: node.standing });
      }
      if (node?.kind === 'node') identities.set(server, node.identity);
    }
  }

  RegisterHistory.prototype.end = function (operation, tag, value) {
    // The event that answers may also be the one that has stored the tag.
    readDisks();
    if (sets.has(operation.key)) note(operation.key, { kind: 'answered', tag });
    end.call(this, operation, tag, value);
  };
  const afterEvent = (running: SimulationControls): void => {
    simulation = running;
    readDisks();
  };
  execute(registerSystem, { ...planned, operations, faults: withoutSpares }, { afterEvent });
  return [...holdings.values()].filter(({ answered }) => answered).length;
}

test.each([
  ['a few seeds', 8],
  ['many seeds (large)', Number(process.env['SEEDS'] ?? 100)],
])(
  'simulated registers keep the relations between their replicas in %s',
  (_, seeds) => {
    for (let seed = from; seed < from + seeds; seed++) expect(judgedRun(seed)).toBeGreaterThan(0);
  },
  1_800_000,
);
