/**
 * `cluster.yaml`: the servers of a cluster, and what they start with.
 *
 * @packageDocumentation
 */

// What applications use.
export { checkCluster } from './check-cluster.js';
export type { AccessConfig, ClientAccess, Cluster, ClusterServer } from './cluster.js';
export { loadCluster, readCluster } from './read-cluster.js';

// Building blocks for other Synod packages.
export type { AccountConfig, ClusterTls, LedgerConfig, RegisterConfig } from './cluster.js';
export { configError, type FieldPath } from './config-error.js';
export { loadText, readYaml } from './config-file.js';
export { defaultCluster, type DefaultClusterOptions } from './default-cluster.js';
export { fingerprint, genesis } from './fingerprint.js';
export { freeAddresses, freePorts } from './free-ports.js';
export { maxServers } from './schema.js';
export { addressPattern, quote } from './vocabulary.js';
export { writeCluster } from './write-cluster.js';
