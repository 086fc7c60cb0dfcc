// What connects the player to the browser: its frames, its keys, its address and dropped files.
import { useEffect, useState, useSyncExternalStore } from 'react';
import { writeAddress } from '../run/address.js';
import type { Player, PlayerState } from './player.js';

/** A frame that comes later than this, as in a hidden tab, counts as only so long. */
const longestFrameMs = 100;
/** The time for one message at normal speed, for people who want no motion. */
const jumpMs = 900;
/** Browsers refuse to change the address more than a few times a second. */
const addressMs = 400;

const reducedMotion = matchMedia('(prefers-reduced-motion: reduce)');

function subscribeToMotion(listener: () => void): () => void {
  reducedMotion.addEventListener('change', listener);
  return () => reducedMotion.removeEventListener('change', listener);
}

export function usePlayback(player: Player, { motion, speed }: PlayerState): void {
  const isReduced = useSyncExternalStore(subscribeToMotion, () => reducedMotion.matches);
  useEffect(() => {
    if (motion !== 'playing') return;
    if (isReduced) {
      const timer = setInterval(() => void player.jump(), jumpMs / speed);
      return () => clearInterval(timer);
    }
    let last: number | undefined;
    const draw = (now: number): void => {
      void player.tick(Math.min(now - (last ?? now), longestFrameMs));
      last = now;
      request = requestAnimationFrame(draw);
    };
    let request = requestAnimationFrame(draw);
    return () => cancelAnimationFrame(request);
  }, [player, motion, speed, isReduced]);
}

/**
 * Keeps the address up to date, and opens one that a person has entered. Only a new run adds to the browser's history, so
 * that its Back button returns to the run before.
 */
export function useAddress(player: Player): void {
  useEffect(() => {
    let timer: number | undefined;
    let writtenAt = -Infinity;
    let written = player.getState();
    /** The latest run whose address the browser has brought, and so has in its history. */
    let entered = location.hash === '' ? 0 : 1;
    const write = async (): Promise<void> => {
      timer = undefined;
      const state = player.getState();
      const isSameView =
        state.cursor === written.cursor &&
        state.picked === written.picked &&
        state.showsHeartbeats === written.showsHeartbeats;
      // An address that was refused stays in the bar, where it can be corrected.
      if (state.isBusy || (state.run === written.run && isSameView)) return;
      const isNewRun = state.openings !== written.openings && state.openings !== entered;
      written = state;
      writtenAt = performance.now();
      const address = await writeAddress(player.address);
      if (isNewRun) history.pushState(null, '', address);
      else history.replaceState(null, '', address);
    };
    const unsubscribe = player.subscribe(() => {
      timer ??= window.setTimeout(() => void write(), writtenAt + addressMs - performance.now());
    });
    const open = (): void => {
      entered = player.getState().openings + 1;
      void (location.hash === '' ? player.openLesson(1) : player.openAddress(location.hash));
    };
    addEventListener('hashchange', open);
    return () => {
      unsubscribe();
      clearTimeout(timer);
      removeEventListener('hashchange', open);
    };
  }, [player]);
}

/** The keys of the page, as the help lists them. */
export const keys = [
  ['Space or K', 'play or pause'],
  ['→ and ←', 'one message forwards or back'],
  ['N and P', 'the lesson’s next or previous stop'],
  ['Home', 'back to the start'],
  ['H', 'show or hide heartbeats'],
  ['Tab and Enter', 'reach and pick a message, a server or a button'],
] as const;

export function useKeys(player: Player): void {
  useEffect(() => {
    const press = (event: KeyboardEvent): void => {
      if (event.ctrlKey || event.metaKey || event.altKey || isMeantForTarget(event)) return;
      const act = actionOf(player, event.key.toLowerCase());
      if (!act) return;
      event.preventDefault();
      void act();
    };
    // Otherwise Space would press the button again that was clicked last, and not pause.
    const release = ({ detail: clicks, target }: MouseEvent): void => {
      if (clicks > 0 && target instanceof Element) target.closest('button')?.blur();
    };
    const listening = new AbortController();
    addEventListener('keydown', press, { signal: listening.signal });
    addEventListener('click', release, { signal: listening.signal });
    return () => listening.abort();
  }, [player]);
}

function isMeantForTarget({ target, key }: KeyboardEvent): boolean {
  if (!(target instanceof Element)) return false;
  if (target.closest('dialog, input:not([type=checkbox])')) return true;
  const isLetter = /^[a-z]$/i.test(key);
  if (target.closest('select')) return !isLetter || !target.closest('.top');
  return key === ' ' && target.closest('button, input, summary, [role=button]') !== null;
}

function actionOf(player: Player, key: string): (() => unknown) | undefined {
  const { motion, showsHeartbeats } = player.getState();
  switch (key) {
    case ' ':
    case 'k':
      return () => (motion === 'playing' ? player.pause() : player.play());
    case 'arrowright':
      return () => player.stepForward();
    case 'arrowleft':
      return () => player.stepBack();
    case 'n':
      return () => player.nextMoment();
    case 'p':
      return () => player.previousMoment();
    case 'home':
      return () => player.rewind();
    case 'h':
      return () => player.showHeartbeats(!showsHeartbeats);
    default:
      return undefined;
  }
}

/** Returns whether files are being dragged over the page. */
export function useDroppedFiles(onDrop: (files: readonly File[]) => void): boolean {
  const [isDragging, setDragging] = useState(false);
  useEffect(() => {
    const hasFiles = ({ dataTransfer }: DragEvent): boolean => dataTransfer?.types.includes('Files') === true;
    const over = (event: DragEvent): void => {
      if (!hasFiles(event)) return;
      event.preventDefault(); // or the browser would leave the page for the file
      setDragging(true);
    };
    const leave = ({ relatedTarget }: DragEvent): void => {
      if (relatedTarget === null) setDragging(false);
    };
    const drop = (event: DragEvent): void => {
      if (!hasFiles(event)) return;
      event.preventDefault();
      setDragging(false);
      onDrop([...event.dataTransfer!.files]);
    };
    const listening = new AbortController();
    addEventListener('dragover', over, { signal: listening.signal });
    addEventListener('dragleave', leave, { signal: listening.signal });
    addEventListener('drop', drop, { signal: listening.signal });
    return () => listening.abort();
  }, [onDrop]);
  return isDragging;
}
