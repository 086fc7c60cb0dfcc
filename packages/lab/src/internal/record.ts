export { showEvent } from '../nemesis/nemesis.js';
export { foundCluster, ownCluster, type RecordedCluster } from '../record/recorded-cluster.js';
export { renderSummary } from '../record/render-summary.js';
export { settleAll } from '../settle-all.js';
