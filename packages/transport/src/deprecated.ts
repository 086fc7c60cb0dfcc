// Former names, which programs written against a released version still use.
export {
  /** @deprecated Use `OperationStats`. */
  type OperationStats as OperationFigures,
} from './register/register-report.js';
