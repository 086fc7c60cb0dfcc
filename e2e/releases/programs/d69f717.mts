// Uses of the types of 0.1.0. This file is only compiled.
import { runSeeds, type FoundViolation, type SeedReport, type SeedTask } from '@synod/cli/seed-worker';
import { startReplica, type Position, type ReplicaOptions } from '@synod/replica';

const place = { cluster: 'c', id: 'S1', dataDirectory: 'd', servers: [{ id: 'S1', address: '127.0.0.1:7001' }] };

// A test calls `apply` with a position of its own.
const apply = (amount: number, { height }: Position) => amount + height;
const options: ReplicaOptions<number, number> = { ...place, apply };
apply(1, { height: 1, last: true });
options.apply(1, { height: 1, last: true });
await startReplica({ ...options, id: 'S2' });

// An interface extends the options, and a class implements it.
interface Settings extends ReplicaOptions<number, number> {
  readonly region: string;
}
class Counter implements Settings {
  region = 'north';
  cluster = 'c';
  id = 'S1';
  dataDirectory = 'd';
  servers = place.servers;
  apply(amount: number, position: Position) {
    return amount + position.height;
  }
}
await startReplica(new Counter());

export function violationOf(task: SeedTask): FoundViolation | undefined {
  const report: SeedReport = runSeeds(task);
  return report.kind === 'violated' ? report.violation : undefined;
}
