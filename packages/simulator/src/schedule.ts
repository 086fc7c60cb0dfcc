import { escapeLine, SynodError, type NodeId } from '@synod/kernel';
import type { DiskConditions } from './disk.js';
import { faultKinds, type Fault, type Timed } from './fault.js';
import type { NetworkConditions } from './network.js';

/** Everything that determines a run, as plain JSON data. Times are virtual ms from the moment the system is ready. */
export interface Schedule<O = unknown> {
  /** The name of the system that it is for. */
  readonly system: string;
  readonly seed: number;
  readonly nodes: readonly NodeId[];
  readonly network: Partial<NetworkConditions>;
  readonly disk: Partial<DiskConditions>;
  /** Further parameters of the system. */
  readonly limits: Readonly<Record<string, number>>;
  /** The time at which all faults end and the system must settle. */
  readonly forMs: number;
  /** In order of time. */
  readonly faults: readonly Timed<Fault>[];
  /** In order of time. */
  readonly operations: readonly Timed<O>[];
}

/** Parses a schedule from JSON. Throws `SynodError` `invalid_argument`, naming the invalid field. */
export function readSchedule(text: string): Schedule {
  const schedule = parse(text);
  if (!isObject(schedule)) throw refused('expected a JSON object');
  const { system, seed, nodes, network, disk, limits, forMs, faults, operations } = schedule;
  demand(typeof system === 'string', 'system: expected the name of a system');
  demand(Number.isSafeInteger(seed), 'seed: expected a whole number');
  demand(
    isList(nodes) && nodes.length > 0 && nodes.every((node) => typeof node === 'string'),
    'nodes: expected a list of names',
  );
  for (const [name, value] of Object.entries({ network, disk, limits }))
    demand(isObject(value), `${name}: expected an object`);
  demand(typeof forMs === 'number' && forMs >= 0, 'forMs: expected a number of milliseconds');
  for (const [name, list] of Object.entries({ faults, operations })) {
    demand(isList(list), `${name}: expected a list`);
    // A fault may also hit `S1'`, the machine that replaces S1.
    const targets: readonly unknown[] = list === faults ? nodes.flatMap((node) => [node, `${node}'`]) : nodes;
    for (const [i, item] of list.entries()) {
      demand(
        isObject(item) && typeof item['at'] === 'number' && item['at'] >= 0,
        `${name}[${i}].at: expected a number of milliseconds`,
      );
      for (const field of ['node', 'server']) {
        const node = item[field];
        // An operation may also concern `N1`, a server of a neighbouring deployment.
        const isNeighbour = list === operations && typeof node === 'string' && /^N\d+$/.test(node);
        demand(
          node === undefined || isNeighbour || targets.includes(node),
          `${name}[${i}].${field}: ${JSON.stringify(node)} is not a node`,
        );
      }
    }
  }
  const known: readonly string[] = faultKinds;
  for (const [i, { kind }] of (faults as Record<string, string>[]).entries()) {
    demand(known.includes(kind ?? ''), `faults[${i}].kind: ${JSON.stringify(kind)} is not one of ${known.join(', ')}`);
  }
  return schedule as unknown as Schedule;
}

/** As JSON: one line for each fault and each operation, so that people can read and edit it. */
export function writeSchedule({ faults, operations, ...rest }: Schedule): string {
  const list = (items: readonly unknown[]): string =>
    items.length === 0 ? '[]' : `[\n${items.map((item) => `    ${JSON.stringify(item)}`).join(',\n')}\n  ]`;
  const head = JSON.stringify(rest, null, 2).slice(0, -2);
  return `${head},\n  "faults": ${list(faults)},\n  "operations": ${list(operations)}\n}\n`;
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    throw refused((error as Error).message);
  }
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function isList(value: unknown): value is readonly unknown[] {
  return Array.isArray(value);
}

function demand(holds: boolean, complaint: string): asserts holds {
  if (!holds) throw refused(complaint);
}

function refused(complaint: string): SynodError {
  return new SynodError('invalid_argument', `schedule: ${escapeLine(complaint)}`);
}
