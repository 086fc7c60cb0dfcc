export { applyLayout, type LayoutPlan } from '../cluster/apply-layout.js';
