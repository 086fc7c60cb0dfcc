/**
 * Clusters of real processes on this machine, the faults that can be injected into them, and recorded histories.
 *
 * @packageDocumentation
 */
export { dumpLedger, type LedgerDump } from './check/ledger-dump.js';
export { LedgerCluster, type InitialBalance, type KnownLedger } from './cluster/ledger-cluster.js';
export { LedgerView, type ServerState } from './cluster/ledger-view.js';
export { RegisterCluster, type KnownRegisters } from './cluster/register-cluster.js';
export { LocalCluster, type LocalClusterOptions } from './local/local-cluster.js';
export { LocalRegisters, type LocalRegistersOptions } from './local/local-registers.js';
export { LocalServers, type Ending, type LocalServersOptions } from './local/local-servers.js';
export {
  faultClasses,
  faultClassNames,
  faultKinds,
  type Fault,
  type FaultClass,
  type FaultKind,
} from './nemesis/fault.js';
export { FaultyServers, type FaultyServersOptions } from './nemesis/faulty-servers.js';
export type { LocalMachines } from './nemesis/local-machines.js';
export { Nemesis, type Breakable, type FaultEvent, type NemesisOptions } from './nemesis/nemesis.js';
export { Recorder } from './record/recorder.js';
export { record, type RecordingOptions } from './record/recording.js';
export { summarise, type Outcomes, type RecordingSummary } from './record/summary.js';
export { Workload, type Subject, type WorkloadOptions } from './record/workload.js';
