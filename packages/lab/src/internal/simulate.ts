export { simulateSeeds, type SeedRange, type SeedsResult } from '../simulate/seed-pool.js';
export { grouped, renderSimulation, type SimulationReport } from '../simulate/simulation-report.js';
export { systemNamed, systems } from '../simulate/systems.js';
