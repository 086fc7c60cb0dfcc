import { insideOf, viewPane } from '../layout/pane.js';
import { ledgerServers, registerNodes, type Model } from '../model/model.js';
import { blocksView } from './blocks.js';
import { clusterView } from './cluster/cluster.js';
import { eventsView } from './events.js';
import { ledgerView } from './ledger.js';
import { logView } from './log.js';
import { performanceView } from './performance.js';
import { registersView } from './registers.js';
import { timelineView } from './timeline/timeline.js';
import { viewIds, type PaneView, type View, type ViewId } from './view.js';

/** Puts a view that is one pane into a frame. */
function framed(view: PaneView): View {
  return {
    ...view,
    draw: (scene, state, size) => viewPane(view.draw(scene, state, insideOf(size, 'frame')), size),
    move: (model, state, motion, size) => view.move(model, state, motion, insideOf(size, 'frame')),
    want: (model, state, size, scene) => view.want(model, state, insideOf(size, 'frame'), scene),
  };
}

/** All views, by id, in the order of their tabs. */
export const views: Readonly<Record<ViewId, View>> = {
  cluster: clusterView,
  ledger: framed(ledgerView),
  blocks: framed(blocksView),
  log: framed(logView),
  registers: framed(registersView),
  performance: framed(performanceView),
  events: framed(eventsView),
  timeline: framed(timelineView),
};

/** The views that this cluster can fill. */
export function viewsOf(model: Model): readonly ViewId[] {
  const has = { bank: ledgerServers(model).length > 0, tokens: registerNodes(model).length > 0 };
  return viewIds.filter((id) => views[id].needs === undefined || has[views[id].needs]);
}
