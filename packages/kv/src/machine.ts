/**
 * The state machine of the key-value store, for simulations and for a replica that you start yourself. Its commands and
 * results are the messages of etcd's protocol. Applications use `openKv` instead.
 *
 * @packageDocumentation
 */
export { commandCodec, type Command } from './store/commands.js';
export { KvMachine } from './store/kv-machine.js';
