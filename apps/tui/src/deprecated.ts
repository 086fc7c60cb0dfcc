// Former names, which programs written against a released version still use.
export type {
  /** @deprecated Use `TransferDisposition`. */
  TransferDisposition as Fate,
  /** @deprecated Use `TransferRow`. */
  TransferRow as FateRow,
} from './model/sets.js';
