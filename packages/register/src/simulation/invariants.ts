// The simulation's checks of acknowledged writes and of linearizability, without its clients and faults.
export { InvariantChecker } from './invariant-checker.js';
export { RegisterHistory } from './register-history.js';
