// Former names, which programs written against a released version still use.
export {
  /** @deprecated Use `RequestGate`. */
  RequestGate as Door,
} from './handlers/request-gate.js';
