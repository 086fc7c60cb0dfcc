// The keyboard, and the remotes of presenters. A control keeps its own keys only if a person has reached it by the keyboard.
import { useEffect } from 'react';
import type { Player } from './player.js';

/** The keys of the page, as the help lists them. */
export const keys = [
  ['Space or K', 'play or pause'],
  ['→ and ←', 'one message forwards or back'],
  ['PageDown or N', 'the lesson’s next stop'],
  ['PageUp or P', 'the lesson’s previous stop'],
  ['Home', 'back to the start'],
  ['H', 'show or hide heartbeats'],
  ['Escape', 'end the selection of a server or a message'],
  ['Tab and Enter', 'reach and pick a message, a server, a term or a button'],
] as const;

/** What has last moved the focus. */
type Device = 'keyboard' | 'pointer';

export function useKeys(player: Player, select: (nothing: undefined) => void): void {
  useEffect(() => {
    let device: Device = 'keyboard';
    const press = (event: KeyboardEvent): void => {
      if (event.key === 'Tab') device = 'keyboard';
      if (event.ctrlKey || event.metaKey || event.altKey || isMeantForTarget(event, device)) return;
      if (event.key === 'Escape') return select(undefined);
      const act = actionOf(player, event.key.toLowerCase());
      if (!act) return;
      event.preventDefault();
      // Otherwise the release of Space would press the button that was clicked last.
      if (device === 'pointer' && event.target instanceof HTMLElement) event.target.blur();
      void act();
    };
    const listening = new AbortController();
    addEventListener('keydown', press, { signal: listening.signal });
    addEventListener('pointerdown', () => (device = 'pointer'), { signal: listening.signal, capture: true });
    return () => listening.abort();
  }, [player, select]);
}

function isMeantForTarget({ target, key, defaultPrevented }: KeyboardEvent, device: Device): boolean {
  if (!(target instanceof Element)) return false;
  if (target.closest('dialog')) return true;
  if (key === 'PageUp' || key === 'PageDown') return false;
  const isTextField = target.matches('input:not([type])');
  if (isTextField || defaultPrevented) return true;
  if (device === 'pointer') return false;
  if (target.matches('input[type=range]')) return key.startsWith('Arrow') || key === 'Home';
  const isLetter = /^[a-z]$/i.test(key);
  if (target.closest('select')) return !isLetter || !target.closest('.top');
  return key === ' ' && target.closest('button, input') !== null;
}

function actionOf(player: Player, key: string): (() => unknown) | undefined {
  const { motion, showsHeartbeats, lesson } = player.getState();
  switch (key) {
    case ' ':
    case 'k':
      return () => (motion === 'playing' ? player.pause() : player.play());
    case 'arrowright':
      return () => player.stepForward();
    case 'arrowleft':
      return () => player.stepBack();
    // Outside a lesson, these keys are left to the browser, which scrolls with two of them.
    case 'n':
    case 'pagedown':
      return lesson.moments && (() => player.nextMoment());
    case 'p':
    case 'pageup':
      return lesson.moments && (() => player.previousMoment());
    case 'home':
      return () => player.rewind();
    case 'h':
      return () => player.showHeartbeats(!showsHeartbeats);
    default:
      return undefined;
  }
}
