/**
 * The parts of `synod bench`, for programs that keep a cluster running and measure it alternately with another system.
 *
 * @packageDocumentation
 */
export { figuresOf, measure, onStage } from '@synod/lab/internal/bench';
export { planOfArguments } from './commands/lab/bench-options.js';
