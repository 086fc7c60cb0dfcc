/**
 * The messages and services of etcd's v3 protocol. They are generated in this package, because the host's access rules
 * and reflection cover them.
 *
 * @packageDocumentation
 */
export * as pb from './gen/etcdserverpb/rpc.js';
export { Event_EventType as EventType, type Event, type KeyValue } from './gen/mvccpb/kv.js';
