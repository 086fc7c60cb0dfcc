// What connects the player to the browser: its frames, its address, its sizes and dropped files.
import { useEffect, useLayoutEffect, useState, useSyncExternalStore, type RefObject } from 'react';
import { course } from '../lessons/lessons.js';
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
      if (location.hash === '') void player.openLesson(course[0]!);
      else void player.openAddress(location.hash);
    };
    addEventListener('hashchange', open);
    return () => {
      unsubscribe();
      clearTimeout(timer);
      removeEventListener('hashchange', open);
    };
  }, [player]);
}

/** The size of an element, in multiples of the page's font size. It is kept up to date. */
export function useSize(element: RefObject<HTMLElement | null>): { readonly width: number; readonly height: number } {
  const [size, setSize] = useState({ width: 40, height: 20 });
  useLayoutEffect(() => {
    const measured = element.current!;
    const measure = (): void => {
      const rem = Number.parseFloat(getComputedStyle(document.documentElement).fontSize);
      setSize({ width: measured.clientWidth / rem, height: measured.clientHeight / rem });
    };
    measure();
    const observer = new ResizeObserver(measure);
    observer.observe(measured);
    return () => observer.disconnect();
  }, [element]);
  return size;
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
