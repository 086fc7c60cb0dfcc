// Former names, which programs written against a released version still use.
export {
  /** @deprecated Use `TestEndpoint`. */
  TestEndpoint as Station,
} from './test-endpoint.js';
