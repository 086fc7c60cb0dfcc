export { torture } from '../torture/driver.js';
export { kvTorture } from '../torture/kv/kv-torture.js';
export { ledgerTorture } from '../torture/ledger-torture.js';
export { registerTorture } from '../torture/register-torture.js';
export { renderReport } from '../torture/render-report.js';
export { replicaTorture } from '../torture/replica/replica-torture.js';
export {
  replicaFaultClasses,
  type ReplicaFaultClass,
  type TortureReport,
  type TortureVerdict,
} from '../torture/report.js';
export type { HolderOptions } from '../torture/kv/lock-holder.js';
