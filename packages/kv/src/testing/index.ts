/**
 * Tests for code that uses locks and keys: {@link startTestKv} runs the store in memory, with faults and a test clock.
 *
 * @packageDocumentation
 */

export type { ClientFaults } from './client-process.js';
export { startTestKv, type TestClient, type TestKv } from './test-kv.js';
