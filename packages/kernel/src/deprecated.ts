// Former names, which programs written against a released version still use.
export {
  /** @deprecated Use `DiskState`. */
  type DiskState as Standing,
} from './disk/disk-state.js';
