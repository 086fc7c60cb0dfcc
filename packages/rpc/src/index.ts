/**
 * gRPC that knows no application: a host, connections, peer links, sessions, and the node and admin services.
 *
 * @packageDocumentation
 */
export * from './client.js';
export * from './server.js';
