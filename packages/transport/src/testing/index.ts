export { grpcMessage, RawStreams } from '@synod/rpc/internal/testing/raw-streams';
/**
 * Helpers for testing clients without a cluster: an in-memory bank and registers without disks, both served over gRPC,
 * and a relay that makes a server look frozen.
 *
 * @packageDocumentation
 */
export { Bank, type BankOptions } from './bank.js';
export { cleanup } from '@synod/rpc/internal/testing/cleanup';
export { RegisterTestCluster, TestNode, type RegisterTestClusterOptions } from './register-test-cluster.js';
export { Relay } from './relay.js';
export { serveBank } from './serve-bank.js';

// Deprecated names.
export { RegisterStand, StandNode, type RegisterStandOptions } from './deprecated.js';
