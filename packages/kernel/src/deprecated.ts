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
