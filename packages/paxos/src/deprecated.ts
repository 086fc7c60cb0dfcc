// Former names, which programs written against a released version still use.
export {
  /** @deprecated Use `MemberState`. */
  type MemberState as DiskStanding,
} from './encoding/records.js';
export {
  /** @deprecated Use `RoundCoverage`. */
  type RoundCoverage as Survey,
} from './messages.js';
export {
  /** @deprecated Use `LocalCoverage`. */
  type LocalCoverage as Finding,
} from './options.js';
export {
  /** @deprecated Use `PromiseMessage`. */
  type PromiseMessage as Promise,
} from './messages.js';
