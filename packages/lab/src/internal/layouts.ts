export { applyLayout, type LayoutPlan } from '../cluster/apply-layout.js';
export type { ApplyProgress } from '../cluster/layout-nodes.js';
