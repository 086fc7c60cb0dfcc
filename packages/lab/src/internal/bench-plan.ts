export {
  benchSystems,
  ledgerLoads,
  writerChoices,
  type BenchPlan,
  type BenchSystem,
  type LedgerLoad,
  type WriterChoice,
} from '../bench/plan.js';
