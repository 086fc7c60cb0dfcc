import type { Verification } from '../subject.js';
import type { WorkerProcess } from '../worker/worker-process.js';

/** A process whose time and memory are reported. */
export interface BenchProcess {
  readonly name: string;
  /** `both`: it generates load and is also a server. */
  readonly role: 'client' | 'server' | 'both';
  readonly pid: number;
}

/** Everything that runs for one benchmark. */
export interface Stage {
  readonly processes: readonly BenchProcess[];
  /** The workers that generate load. */
  readonly drivers: readonly WorkerProcess[];
  /** Rejects with `SynodError` when a server exits unexpectedly. */
  readonly failed: Promise<never>;
  /** Monotonic counters, summed over all servers. */
  counters(): Promise<Readonly<Record<string, number>>>;
  /** Call only when nothing is in flight. */
  verify(): Promise<Verification>;
  close(): Promise<void>;
}

/** For stages whose only counters are those of the workers. */
export const noCounters = async () => ({});

/** For stages that need not watch their servers, because an exit makes the operations in flight fail. */
export const neverFails = new Promise<never>(() => {});
