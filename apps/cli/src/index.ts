/**
 * What the `synod` command is made of, for other faces of it: clusters of local processes, transaction files being
 * played, the table of menu commands and the facts they find, and histories being recorded while servers fail.
 *
 * @packageDocumentation
 */
export { LedgerCluster, type InitialBalance, type KnownLedger } from './cluster/ledger-cluster.js';
export { LedgerView, type ServerState } from './cluster/ledger-view.js';
export { RegisterCluster, type KnownRegisters } from './cluster/register-cluster.js';
export { LocalCluster, type LocalClusterOptions } from './cluster/local-cluster/local-cluster.js';
export { LocalRegisters, type LocalRegistersOptions } from './cluster/local-cluster/local-registers.js';
export { LocalServers, type Ending, type LocalServersOptions } from './cluster/local-cluster/local-servers.js';
export { main } from './main.js';
export type { Argument, Command, CommandOptions } from './shell/menu/command.js';
export { commands } from './shell/menu/commands.js';
export type { Facts, SetFacts } from './shell/menu/facts.js';
export type { ArgumentKind, KnownNames, RegisterNames } from './shell/menu/known-names.js';
export { Interpreter, type Taken, type Tell } from './shell/menu/interpreter.js';
export { LedgerOperator, type LedgerOperatorOptions } from './shell/menu/ledger-operator.js';
export { Operator, type OperatorOptions } from './shell/menu/operator.js';
export { parseLine, type ParsedLine } from './shell/menu/parse.js';
export { RegisterOperator, type RegisterOperatorOptions } from './shell/menu/register-operator.js';
export type { Processes, ServerCommands, ServerForecast } from './shell/menu/server-commands.js';
export type { BegunSet, Fate, FateRow, PlayedTransfer, PlayObserver } from './shell/play/fates.js';
export { dumpLedger, type LedgerDump } from './shell/play/ledger-dump.js';
export { Player, type PlayerOptions } from './shell/play/player.js';
export type { RunResult, SetResult } from './shell/play/run-result.js';
export {
  faultClasses,
  faultClassNames,
  faultKinds,
  type Fault,
  type FaultClass,
  type FaultKind,
} from './verify/nemesis/fault.js';
export { FaultyServers, type FaultyServersOptions } from './verify/nemesis/faulty-servers.js';
export type { LocalMachines } from './verify/nemesis/local-machines.js';
export { Nemesis, type Breakable, type FaultEvent, type NemesisOptions } from './verify/nemesis/nemesis.js';
export { record, type RecordingOptions } from './verify/record/recording.js';
export { Recorder } from './verify/record/recorder.js';
export { summarise, type Outcomes, type RecordingSummary } from './verify/record/summary.js';
export { Workload, type Subject, type WorkloadOptions } from './verify/record/workload.js';
