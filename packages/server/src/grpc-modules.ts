// All that loads gRPC. A server imports it when it opens a port, which a single-node store need not do.
export { adminService, GrpcHost, nodeService } from '@synod/rpc/server';
export { discoverInstances } from './discovery-ports.js';
export { Discovery } from './join-discovery.js';
