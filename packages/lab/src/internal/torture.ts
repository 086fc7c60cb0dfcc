export { tortureKv } from '../torture/kv/kv-torture.js';
export { tortureLedger } from '../torture/ledger-torture.js';
export { tortureRegisters } from '../torture/register-torture.js';
export { renderReport } from '../torture/render-report.js';
export { tortureReplica } from '../torture/replica/replica-torture.js';
export {
  replicaFaultClasses,
  type ReplicaFaultClass,
  type TortureReport,
  type TortureVerdict,
} from '../torture/report.js';
