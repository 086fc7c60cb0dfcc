// Zooming and panning of the diagram, by its buttons, the wheel, and dragging.
import { useEffect, useRef, useState, type PointerEvent, type RefObject } from 'react';
import { margin, unitsPerMs, type Viewport } from './diagram-layout.js';
import { useSize } from './hooks.js';
import type { View } from './view.js';

/** The drawing's units follow the page's font, so that the browser's zoom enlarges its text. */
const usualUnitsPerRem = 12;
/** Lanes that are closer than this have no room for badges, so a low panel shrinks the whole drawing instead. */
const leastLaneGap = 22;
const zooms = { least: 0.25, most: 8 };
/** A wide panel draws time wider, and does not only show more of it. */
const stretches = { fromWidth: 520, most: 1.5 };
/** A pointer that has moved by fewer pixels has clicked, and not dragged. */
const dragPixels = 4;

export interface Zoom {
  readonly viewport: Viewport;
  readonly canZoomIn: boolean;
  readonly canZoomOut: boolean;
  readonly hasEarlier: boolean;
  readonly hasLater: boolean;
  /** Keeps the latest moment that is in view in its place. */
  readonly zoomBy: (factor: number) => void;
  /** By a share of the width. A positive one goes to later times. */
  readonly panBy: (share: number) => void;
  /** For the element that can be dragged. */
  readonly handlers: Record<'onPointerDown' | 'onPointerMove' | 'onPointerUp', (event: PointerEvent) => void>;
}

/** A view of the past lasts until the moment that is shown changes. Then the diagram follows that moment again. */
export function useZoom(box: RefObject<HTMLElement | null>, { track, cursor, frame, openings, select }: View): Zoom {
  const size = useSize(box);
  const leastHeight = margin.top + margin.bottom + leastLaneGap * (frame.servers.length - 1);
  const unitsPerRem = Math.max(usualUnitsPerRem, leastHeight / Math.max(1, size.height));
  const width = size.width * unitsPerRem;
  const [chosenZoom, setZoom] = useState(1);
  const stretch = clamp(width / stretches.fromWidth, 1, stretches.most);
  const zoom = chosenZoom * stretch;
  const [panned, setPanned] = useState<{ readonly cursor: number; readonly first: number }>();
  useEffect(() => setZoom(1), [openings]);
  useEffect(() => setPanned(undefined), [openings, cursor, track]);

  const spanAt = (anyZoom: number): number => Math.max(1, width - margin.left - margin.right) / unitsPerMs / anyZoom;
  const latestFirst = Math.max(0, track.positionOf(cursor) - spanAt(zoom));
  const first = panned?.cursor === cursor ? clamp(panned.first, 0, latestFirst) : latestFirst;
  const positionsPerPixel = (): number => width / box.current!.clientWidth / unitsPerMs / zoom;
  const panTo = (position: number): void => setPanned({ cursor, first: position });
  const zoomAround = (position: number, factor: number): void => {
    const next = clamp(chosenZoom * factor, zooms.least, zooms.most);
    setZoom(next);
    panTo(position - ((position - first) * chosenZoom) / next);
  };

  useEffect(() => {
    const element = box.current!;
    const turn = (event: WheelEvent): void => {
      const isSideways = Math.abs(event.deltaX) > Math.abs(event.deltaY);
      const scrollsPage = !isSideways && document.documentElement.scrollHeight > innerHeight;
      // With Ctrl, the wheel is the browser's own zoom.
      if (event.ctrlKey || scrollsPage) return;
      event.preventDefault();
      if (isSideways) return panTo(first + event.deltaX * positionsPerPixel());
      const pixels = event.clientX - element.getBoundingClientRect().left;
      const pointedAt = first + pixels * positionsPerPixel() - margin.left / unitsPerMs / zoom;
      zoomAround(pointedAt, 2 ** (-event.deltaY / 300));
    };
    element.addEventListener('wheel', turn, { passive: false });
    return () => element.removeEventListener('wheel', turn);
  });

  const grip = useRef<{ readonly x: number; readonly first: number }>(undefined);
  const handlers: Zoom['handlers'] = {
    onPointerDown: ({ clientX }) => {
      grip.current = { x: clientX, first };
    },
    onPointerMove: ({ clientX, buttons, currentTarget, pointerId }) => {
      if (buttons === 0) grip.current = undefined;
      if (!grip.current) return;
      const pixels = grip.current.x - clientX;
      if (Math.abs(pixels) >= dragPixels) currentTarget.setPointerCapture(pointerId);
      if (currentTarget.hasPointerCapture(pointerId)) panTo(grip.current.first + pixels * positionsPerPixel());
    },
    onPointerUp: ({ target }) => {
      grip.current = undefined;
      const isOnNothing = target instanceof Element && target.matches('.backdrop');
      if (isOnNothing) select(undefined);
    },
  };

  return {
    viewport: { width, height: size.height * unitsPerRem, first, zoom },
    canZoomIn: chosenZoom < zooms.most,
    canZoomOut: chosenZoom > zooms.least,
    hasEarlier: first > 0,
    hasLater: first < latestFirst - 0.001,
    zoomBy: (factor) => zoomAround(Math.min(first + spanAt(zoom), track.positionOf(cursor)), factor),
    panBy: (share) => panTo(first + share * spanAt(zoom)),
    handlers,
  };
}

function clamp(value: number, least: number, most: number): number {
  return Math.min(Math.max(value, least), most);
}
