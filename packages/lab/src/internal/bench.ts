export { figuresOf, type BenchReport } from '../bench/bench-report.js';
export { renderReport } from '../bench/render-report.js';
export { measure, onStage, runBench } from '../bench/run-bench.js';
