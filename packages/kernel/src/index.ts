/**
 * The kernel: a protocol is a pure machine, one loop runs any machine, ports connect the loop to the world.
 * Begin with {@link Machine} and {@link NodeLoop}.
 *
 * @packageDocumentation
 */
export * from './encoding/bytes.js';
export * from './errors.js';
export { escapeControls, escapeLine } from './input/escape-controls.js';
export * from './collections/fifo.js';
export * from './collections/grown.js';
export * from './invariant.js';
export * from './encoding/is-text.js';
export * from './encoding/key-part.js';
export { withLongFlags, type LongFlag } from './input/long-flags.js';
export * from './loop.js';
export * from './machine.js';
export * from './memory/network.js';
export * from './memory/storage.js';
export * from './natural-order.js';
export * from './collections/numbered-map.js';
export * from './collections/passing-map.js';
export * from './ports.js';
export * from './quorum.js';
export * from './recovery.js';
export * from './reports.js';
export * from './disk/disk-state.js';
export * from './system-clock.js';
export { texts } from './encoding/texts.js';
export * from './input/unknown-options.js';
export * from './encoding/varint.js';
export * from './disk/rollback-detector.js';
export * from './deprecated.js';
