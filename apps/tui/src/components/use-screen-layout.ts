import { isDeepStrictEqual } from 'node:util';
import { useMemo, useSyncExternalStore } from 'react';
import type { Display } from '../display.js';
import type { ScreenLayout } from '../layout/screen-layout.js';

/**
 * Subscribes to what a display shows. The model changes many times a second, but the visible text rarely does, and
 * only such a change renders the component again.
 */
export function useScreenLayout(display: Display): ScreenLayout {
  const snapshot = useMemo(() => steadyLayoutOf(display), [display]);
  return useSyncExternalStore(display.subscribe, snapshot);
}

/** The returned function gives the same object for as long as the layout is equal. */
function steadyLayoutOf(display: Display): () => ScreenLayout {
  let lastState = display.shown();
  let layout = display.layout();
  return () => {
    if (display.shown() === lastState) return layout;
    lastState = display.shown();
    const latest = display.layout();
    if (!isDeepStrictEqual(latest, layout)) layout = latest;
    return layout;
  };
}
