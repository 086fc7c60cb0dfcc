// Former names, which programs written against a released version still use.
export {
  /** @deprecated Use `RegisterTestCluster`. */
  RegisterTestCluster as RegisterStand,
  /** @deprecated Use `RegisterTestClusterOptions`. */
  type RegisterTestClusterOptions as RegisterStandOptions,
  /** @deprecated Use `TestNode`. */
  TestNode as StandNode,
} from './register-test-cluster.js';
