// Former names, which programs written against a released version still use.
export {
  /** @deprecated Use `DiskState`. */
  type DiskState as Standing,
} from './disk/disk-state.js';
export {
  /** @deprecated Use `RollbackDetector`. */
  RollbackDetector as Witness,
  /** @deprecated Use `rollbackDetectorKey`. */
  rollbackDetectorKey as witnessKey,
} from './disk/rollback-detector.js';
export {
  /** @deprecated Use `DiskEpoch`. */
  type DiskEpoch as Opening,
  /** @deprecated Use `EarlierDiskEpoch`. */
  type EarlierDiskEpoch as EarlierOpening,
} from './disk/disk-state.js';
export {
  /** @deprecated Use `MethodStats`. */
  type MethodStats as MethodFigures,
  /** @deprecated Use `RequestStats`. */
  type RequestStats as RequestFigures,
} from './reports.js';
export {
  /** @deprecated Use `ChurnMap`. */
  ChurnMap as PassingMap,
} from './collections/churn-map.js';
export {
  /** @deprecated Use `growArray`. */
  growArray as grown,
} from './collections/grow-array.js';
export {
  /** @deprecated Use `SequenceMap`. */
  SequenceMap as NumberedMap,
} from './collections/sequence-map.js';
export {
  /** @deprecated Use `stringInterner`. */
  stringInterner as texts,
} from './encoding/string-interner.js';
export {
  /** @deprecated Use `cachedNow`. */
  cachedNow as thisMoment,
} from './system-clock.js';
