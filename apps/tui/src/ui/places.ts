import { isViewCovered } from '../chrome/areas.js';
import type { Place } from '../input/action.js';
import type { Model } from '../model/model.js';
import type { Ui } from './ui.js';

/** Where keys are looked up, in this order. A result that covers the view takes the place of its keys. */
export function placesOf(ui: Ui, model: Model): readonly Place[] {
  if (ui.mode !== 'view') return [ui.mode];
  if (isViewCovered(ui, model)) return ['result', 'long result', 'everywhere'];
  const isMessageOpen = ui.view === 'timeline' && ui.views.timeline.isOpen;
  const ofView: readonly Place[] = isMessageOpen ? ['message', ui.view, 'everywhere'] : [ui.view, 'everywhere'];
  return ui.result ? ['result', ...ofView] : ofView;
}
