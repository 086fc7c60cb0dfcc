/**
 * The parts of `synod bench`, for programs that keep a cluster standing and measure it in turns with something else.
 *
 * @packageDocumentation
 */
export { figuresOf } from './bench/bench-report.js';
export { measure, onStage } from './bench/run-bench.js';
export { planOfArguments } from './commands/bench-options.js';
