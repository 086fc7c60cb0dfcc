/**
 * The parts of the `synod` command, for building other front ends: local clusters, the player of transaction files, the
 * menu commands and their results, and the recording of histories under faults.
 *
 * @packageDocumentation
 */
export {
  dumpLedger,
  faultClasses,
  faultClassNames,
  faultKinds,
  FaultyServers,
  LedgerCluster,
  LedgerView,
  LocalCluster,
  LocalRegisters,
  LocalServers,
  Nemesis,
  record,
  Recorder,
  RegisterCluster,
  summarise,
  Workload,
  type Breakable,
  type Ending,
  type Fault,
  type FaultClass,
  type FaultEvent,
  type FaultKind,
  type FaultyServersOptions,
  type InitialBalance,
  type KnownLedger,
  type KnownRegisters,
  type LedgerDump,
  type LocalClusterOptions,
  type LocalMachines,
  type LocalRegistersOptions,
  type LocalServersOptions,
  type NemesisOptions,
  type Outcomes,
  type RecordingOptions,
  type RecordingSummary,
  type ServerState,
  type Subject,
  type WorkloadOptions,
} from '@synod/lab';
export { main } from './main.js';
export type { Argument, Command, CommandOptions } from './shell/menu/command.js';
export { commands } from './shell/menu/commands.js';
export type { Facts, SetFacts } from './shell/menu/facts.js';
export type { ArgumentKind, KnownNames, RegisterNames } from './shell/menu/known-names.js';
export { Interpreter, type Taken, type PrintLines } from './shell/menu/interpreter.js';
export { LedgerOperator, type LedgerOperatorOptions } from './shell/menu/ledger-operator.js';
export { Operator, type OperatorOptions } from './shell/menu/operator.js';
export { parseLine, type ParsedLine } from './shell/menu/parse.js';
export { RegisterOperator, type RegisterOperatorOptions } from './shell/menu/register-operator.js';
export type { Processes, ServerCommands, ServerPreview } from './shell/menu/server-commands.js';
export type {
  BegunSet,
  TransferDisposition,
  TransferRow,
  PlayedTransfer,
  PlayObserver,
} from './shell/play/played-transfer.js';
export { Player, type PlayerOptions } from './shell/play/player.js';
export type { RunResult, SetResult } from './shell/play/run-result.js';

// Deprecated names.
export type { Fate, FateRow, ServerForecast, Tell } from './deprecated.js';
