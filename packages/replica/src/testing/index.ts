/**
 * Tests for your own state machine: {@link startTestCluster} runs it on a cluster in memory, and
 * {@link simulateStateMachine} checks it in the simulator.
 *
 * @packageDocumentation
 */

export { simulateStateMachine, type SimulationOptions, type SimulationSummary } from './simulate-state-machine.js';
export { StateMachineError } from './state-machine-error.js';
export type { CommandOf, ResultOf, StateMachine } from './state-machine.js';
export { startTestCluster, type TestCluster, type TestClusterOptions } from './test-cluster.js';
