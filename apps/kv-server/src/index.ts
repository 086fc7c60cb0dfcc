/**
 * The command `synod-kv-server`. To run such a server inside a program, pass `client` to `openKv` of `@synod/kv`.
 *
 * @packageDocumentation
 */
export { main } from './main.js';
