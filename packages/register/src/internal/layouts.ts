export { changeLayout, latestLayout, type Poll, type Polls, type Target } from '../layout/change-layout.js';
export { isSameSet, movesBetween, nodesIn, numberOf, patternsIn, setsIn, stageOf } from '../layout/layout.js';
export { successorOf, tokenPrefix, validateLayout } from '../layout/layout.js';
export type { Layout, LayoutPattern, Placement } from '../layout/layout.js';
export type { LayoutCommand, LayoutReport } from '../protocol.js';
