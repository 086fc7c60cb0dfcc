/**
 * The kernel: a protocol is a pure machine, one loop runs any machine, ports connect the loop to the world.
 * Begin with {@link Machine} and {@link NodeLoop}.
 *
 * @packageDocumentation
 */

// What applications use.
export { ByteReader, ByteWriter } from './encoding/bytes.js';
export type { Admission, ClusterView } from './disk/disk-contract.js';
export { SynodError, type ErrorCode, type SynodErrorOptions } from './errors.js';
export { invariant } from './invariant.js';
export { NodeLoop, type NodeLoopOptions } from './loop.js';
export {
  Effects,
  type Completion,
  type Input,
  type Machine,
  type NodeId,
  type OperationId,
  type Outgoing,
  type Output,
  type Protocol,
  type Put,
  type Time,
} from './machine.js';
export { MemoryNetwork } from './memory/network.js';
export { MemoryStorage } from './memory/storage.js';
export type {
  Clock,
  HistoryClaim,
  KeyRange,
  MachineBuilder,
  MachineDefinition,
  Observer,
  Random,
  RecordCodec,
  RecordReader,
  Storage,
  StorageWrite,
  Transport,
  TransportEvents,
} from './ports.js';
export { quorumSize } from './quorum.js';
export type { DiskEpoch, DiskState, EarlierDiskEpoch } from './disk/disk-state.js';
export { systemClock } from './system-clock.js';

// Building blocks for other Synod packages.
export { Alarm } from './alarm.js';
export { escapeControls, escapeLine } from './input/escape-controls.js';
export { Fifo } from './collections/fifo.js';
export { growArray } from './collections/grow-array.js';
export { InvariantError } from './invariant.js';
export { isText } from './encoding/is-text.js';
export { keyPart } from './encoding/key-part.js';
export { withLongFlags, type LongFlag } from './input/long-flags.js';
export { compareNatural } from './natural-order.js';
export { SequenceMap } from './collections/sequence-map.js';
export { ChurnMap } from './collections/churn-map.js';
export type { Failpoints, Stepped } from './ports.js';
export { Quorum } from './quorum.js';
export { fromNothing, Recovery, type RecoveryOptions } from './recovery.js';
export type {
  CallObserver,
  EventLevel,
  MethodStats,
  PerformanceReport,
  RequestStats,
  RequestTiming,
  ServerEvent,
  TracedMessage,
} from './reports.js';
export { cachedNow } from './system-clock.js';
export { stringInterner } from './encoding/string-interner.js';
export { readOptions, type GivenOptions } from './input/read-options.js';
export { booleanOptions, wrongOptionCheck } from './input/unknown-options.js';
export { unknownFieldCheck, unknownOptionCheck, type OptionNames } from './input/unknown-options.js';
export { isOneByte, writeVarint } from './encoding/varint.js';
export { historyRecord } from './disk/cluster-claims.js';
export { RollbackDetector, rollbackDetectorKey } from './disk/rollback-detector.js';

// Deprecated names.
export {
  grown,
  NumberedMap,
  PassingMap,
  texts,
  thisMoment,
  Witness,
  witnessKey,
  type EarlierOpening,
  type MethodFigures,
  type Opening,
  type RequestFigures,
  type Standing,
} from './deprecated.js';
