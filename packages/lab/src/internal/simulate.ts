export { simulateSeeds, type SeedRange, type SeedsResult } from '../simulate/seed-pool.js';
export { grouped, renderSimulation, type SimulationReport } from '../simulate/simulation-report.js';
export { systemNamed, systems } from '../simulate/systems.js';
export { reportOfFailure } from '../simulate/seed-report.js';
export type { FoundViolation, SeedReport, SeedTask } from '../simulate/seed-worker.js';
