/**
 * The store and its clients in the simulator, for tests and for the `synod simulate` command. Needs `@synod/simulator`
 * and `@synod/linearizability` beside this package.
 *
 * @packageDocumentation
 */
export { kvSystem } from './kv-system.js';
