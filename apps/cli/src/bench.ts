/**
 * The parts of `synod bench`, for programs that keep a cluster standing and measure it in turns with something else.
 *
 * @packageDocumentation
 */
export { figuresOf, measure, onStage } from '@synod/lab/internal/bench';
export { planOfArguments } from './commands/bench-options.js';
