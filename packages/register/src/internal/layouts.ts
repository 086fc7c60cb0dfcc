export { changeLayout, latestLayout, type Target } from '../layout/change-layout.js';
export { stepAfterSeal } from '../layout/finish-layout.js';
export { groupsAmong, groupsOf, type Group } from '../layout/groups.js';
export { isSameSet, movesBetween, nodesIn, numberOf, patternsIn, setsIn, stageOf } from '../layout/layout.js';
export { readdressed, successorOf, tokenPrefix, validateLayout } from '../layout/layout.js';
export type { Layout, LayoutNode, LayoutPattern, Placement } from '../layout/layout.js';
export type { CopyProgress, Poll, Polls } from '../layout/polls.js';
export { locateScheme } from '../layout/scheme-addresses.js';
export type { LayoutCommand, LayoutReport } from '../protocol.js';
