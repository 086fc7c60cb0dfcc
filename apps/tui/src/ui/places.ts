import { isViewCovered } from '../chrome/areas.js';
import { hiddenColumns } from '../chrome/result.js';
import type { Place } from '../input/action.js';
import type { Model } from '../model/model.js';
import { views } from '../views/views.js';
import type { Ui } from './ui.js';

/** Where keys are looked up, in this order. A result that covers the view takes the place of its keys. */
export function placesOf(ui: Ui, model: Model): readonly Place[] {
  if (ui.mode !== 'view') return [ui.mode];
  const ofResult: readonly Place[] = hiddenColumns(ui, model) > 0 ? ['result', 'wide result'] : ['result'];
  if (isViewCovered(ui, model)) return [...ofResult, 'long result', 'everywhere'];
  const isMessageOpen = ui.view === 'timeline' && ui.views.timeline.isOpen;
  const ofView: readonly Place[] = isMessageOpen
    ? ['message', ui.view, 'everywhere']
    : [ui.view, ...selected(ui, model), 'everywhere'];
  return ui.result ? [...ofResult, ...ofView] : ofView;
}

/** The kind of the selected row, if that has keys of its own. */
function selected({ view, views: states }: Ui, model: Model): readonly Place[] {
  const register = views[view].selectedRegister?.(model, states[view]);
  if (register?.token !== undefined) return ['token'];
  return view === 'cluster' ? ['server'] : [];
}
