/**
 * The state machine of the key-value store, for simulations and for a replica that you start yourself. Commands such as
 * `put` and `txn` carry a request of etcd's protocol, and return its response. Applications use `openKv` instead.
 *
 * @packageDocumentation
 */
export { commandCodec, type Command } from './store/commands.js';
export { KvMachine } from './store/kv-machine.js';
