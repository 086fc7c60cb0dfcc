// The checks of the simulation, without its clients and faults.
export { InvariantChecker } from './invariant-checker.js';
export { RegisterHistory } from './register-history.js';
