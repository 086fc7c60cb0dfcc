export { encoded } from './encoded.js';
export type { StoragePlace, Survival } from './storage-place.js';
export { storageSuite, type StorageSuite } from './storage-suite.js';
export { TestEndpoint, standingOf } from './test-endpoint.js';
export { TestClock } from './test-clock.js';
export { transportSuite, type TransportNetwork, type TransportSuite } from './transport-suite.js';
export { until } from './until.js';
export { tryWrongArguments, type CallTable, type TriedClient } from './wrong-arguments.js';

// Deprecated names.
export { Station } from './deprecated.js';
