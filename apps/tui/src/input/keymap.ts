import { canRun } from '../commands.js';
import type { Scene } from '../views/view.js';
import { viewsOf } from '../views/views.js';
import type { Binding, Place } from './action.js';
import { generalKeys } from './general-keys.js';
import { typingKeys } from './typing-keys.js';
import { viewKeys } from './view-keys.js';

/** All key bindings, for key handling, the help and the footer. Those of single views come first. */
export const bindings: readonly Binding[] = [...viewKeys, ...typingKeys, ...generalKeys];

/** The bindings that this cluster can serve. The other keys are not listed, and say what is missing when pressed. */
export function offeredBindings({ model, commands }: Scene): readonly Binding[] {
  const offeredViews = viewsOf(model);
  return bindings.filter(({ action, needs }) => {
    if (action.type === 'view') return offeredViews.includes(action.view);
    return needs?.some((name) => canRun(name, commands)) ?? true;
  });
}

/** What a key does in the first of these places where it does anything. */
export function bindingFor(key: string, places: readonly Place[]): Binding | undefined {
  for (const place of places) {
    const found = bindings.find((binding) => binding.places.includes(place) && binding.keys.includes(key));
    if (found) return found;
  }
  return undefined;
}

const shown: Readonly<Record<string, string>> = {
  up: '↑',
  down: '↓',
  left: '←',
  right: '→',
  pageup: 'PgUp',
  pagedown: 'PgDn',
  home: 'Home',
  end: 'End',
  enter: 'Enter',
  esc: 'Esc',
  tab: 'Tab',
  'shift+tab': 'Shift-Tab',
  backspace: 'Backspace',
  delete: 'Del',
  ' ': 'Space',
};

/** `Enter`, `Ctrl-U`, `x` */
export function showKey(key: string): string {
  const control = /^ctrl\+(.)$/.exec(key);
  return control ? `Ctrl-${control[1]!.toUpperCase()}` : (shown[key] ?? key);
}
