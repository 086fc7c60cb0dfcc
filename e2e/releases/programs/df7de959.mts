// Uses of the types of 0.2.0. This file is only compiled.
import type { HolderOptions } from '@synod/cli/lock-holder';
import { openKv, type EmbeddedKv, type EmbeddedOptions, type Held, type Kv } from '@synod/kv';
import { startReplica, type Position, type ReplicaOptions } from '@synod/replica';
import { startTestCluster } from '@synod/replica/testing';
import { Tape, type Schedule, type System } from '@synod/simulator';

const place = { cluster: 'c', id: 'S1', dataDirectory: 'd' };

// Options are built from values that may be undefined.
declare const config: { servers?: { id: string; address: string }[]; join?: string[]; address?: string };
await openKv({ ...place, servers: config.servers, join: config.join, address: config.address });
await openKv({ ...place, ...config });
await startReplica({ ...place, ...config, apply() {} });
export const embedded: EmbeddedOptions = { ...place, servers: undefined };
export const optional: ReplicaOptions<string, void> = { ...place, ...config, apply() {} };
export const ids = optional.servers?.map(({ id }) => id);
export interface Settings extends EmbeddedOptions {
  readonly servers?: { id: string; address: string }[];
}

// The position is kept as a row.
const rows: { index: number; origin: string; time: number }[] = [];
await startReplica({ ...place, apply: (_: string, position) => rows.push({ ...position }) });
const keeping: ReplicaOptions<string, number> = { ...place, apply: (_, position) => rows.push({ ...position }) };
export const passing: ReplicaOptions<string, number> = { ...place, apply: (_, position) => rows.push(position) };
export const wrapping: ReplicaOptions<string, number> = { ...place, apply: (...args) => keeping.apply(...args) };
const replica = await startReplica(keeping);
export const count: number = await replica.submit('a');
await startTestCluster({ machine: () => ({ apply: keeping.apply }) });
export function lastRow(...[, position]: Parameters<typeof keeping.apply>) {
  rows.push({ ...position });
}
export const timeOf = ({ time }: Position): number => time;

// A variable that `openKv` has filled takes a fake or a wrapper.
declare const fake: Kv;
declare function withLogging(kv: Kv): Kv;
let remote = await openKv({ endpoints: 'localhost:2379' });
remote = withLogging(remote);
let local = await openKv({ ...place, ...config });
local = { ...fake, replica: local.replica, clientAddress: undefined };
export const stores = [remote, fake] satisfies Awaited<ReturnType<typeof openKv>>[];

// A class implements the store by hand.
declare const held: Held;
declare const rest: Omit<EmbeddedKv, 'lock'>;
class Unlocked implements Pick<EmbeddedKv, 'lock'> {
  async lock<T>(_name: string, task: (held: Held) => T | PromiseLike<T>): Promise<T> {
    return task(held);
  }
}
local = { ...rest, lock: new Unlocked().lock };

declare const system: System<string>;
declare const schedule: Schedule<string>;
export const tapeArguments: ConstructorParameters<typeof Tape<string>> = [system, schedule];
export const holder: HolderOptions = { seed: 1, index: 0, locks: ['a'], ports: [2379] };
