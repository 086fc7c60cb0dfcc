// Where the lanes, arrows, labels and badges of the space-time diagram go. Lengths are in the units of the drawing.
import type { NodeId, Time } from '@synod/kernel';
import { progressOf, type Incident, type Message } from '../run/records.js';
import type { Track } from '../run/track.js';
import { isLostBy } from './view.js';

export const margin = { left: 52, right: 76, top: 50, bottom: 38 };
/** The column of the servers' names, which covers what has scrolled past it. */
export const namesWidth = 36;
export const badgeRadius = 6.5;
/** At a zoom of 1. */
export const unitsPerMs = 3.8;
/** The least free space between a badge and another badge, a label or a lane. */
const clearance = 1.5;
/** How many places along an arrow are tried for its badge. */
const placesPerArrow = 48;
/** An estimate for the labels' font, so that they can be kept apart without measuring them. */
const label = { characterWidth: 6.5, height: 10, longest: 26 };
/** How far a message that was lost as it left its sender goes to the right, on its way to its cross. */
const lossWidth = 16;

export interface Point {
  readonly x: number;
  readonly y: number;
}

/** The part of the run that is in view. */
export interface Viewport {
  readonly width: number;
  readonly height: number;
  /** The position on the track at the left margin. */
  readonly first: number;
  readonly zoom: number;
}

export interface Layout extends Viewport {
  readonly servers: readonly NodeId[];
  /** The times at the left and the right edge, or a little beyond them. `until` is never after the moment that is shown. */
  readonly since: Time;
  readonly until: Time;
  readonly x: (time: Time) => number;
  readonly y: (server: NodeId) => number;
}

export function layOut(viewport: Viewport, track: Track, cursor: Time, servers: readonly NodeId[]): Layout {
  const { width, height, first, zoom } = viewport;
  const scale = unitsPerMs * zoom;
  const laneGap = (height - margin.top - margin.bottom) / (servers.length - 1);
  const markAfterEdge = track.markAfter(track.timeAt(first + width / scale));
  return {
    ...viewport,
    servers,
    since: track.timeAt(first - margin.left / scale),
    until: Math.min(cursor, markAfterEdge?.time ?? cursor),
    x: (time) => margin.left + (track.positionOf(time) - first) * scale,
    y: (server) => margin.top + laneGap * servers.indexOf(server),
  };
}

export interface Arrow {
  readonly message: Message;
  /** The way that it has come. A delay makes a corner. */
  readonly points: readonly Point[];
  /** Where a lost message is marked: on the lane of the server that it never reached. */
  readonly cross: Point | undefined;
}

export function arrowOf(message: Message, layout: Layout, cursor: Time): Arrow {
  const until = Math.min(cursor, message.landedAt ?? Infinity);
  const fromY = layout.y(message.from);
  const toY = layout.y(message.to);
  const pointAt = (time: Time): Point => ({ x: layout.x(time), y: fromY + (toY - fromY) * progressOf(message, time) });
  const corners = message.legs.map(({ since }) => since).filter((since) => since <= until);
  const points = [...corners, until].map(pointAt);
  if (!isLostBy(message, cursor)) return { message, points, cross: undefined };
  const restOfWay = 1 - progressOf(message, until);
  return { message, points, cross: { x: layout.x(until) + lossWidth * restOfWay, y: toY } };
}

export interface Label {
  readonly incident: Incident;
  /** The place of the incident itself. */
  readonly sign: Point;
  /** The left end of the text's baseline. Undefined if there is no room, and the sign has to do. */
  readonly start: Point | undefined;
  readonly text: string;
}

export function placeLabels(incidents: readonly Incident[], layout: Layout): Label[] {
  /** Where the last label of each row ends. A label that would overlap it moves to the right. */
  const rowEnds = new Map<number, number>();
  return incidents.toSorted(inReadingOrder).map((incident) => {
    const { time, kind, server } = incident;
    const sign = { x: layout.x(time), y: server === undefined ? margin.top - 14 : layout.y(server) };
    const text = shortened(incident.label);
    const y = isLabelBelow(incident, layout) ? sign.y + 16 : sign.y - 8;
    const width = widthOf(text);
    // A label of the present moment must not leave the panel.
    const wanted = Math.min(sign.x - 4, Math.max(sign.x - width, layout.width - width - 4));
    const x = Math.max(wanted, rowEnds.get(y) ?? namesWidth);
    const hasRoom = sign.x >= namesWidth && x - sign.x < 130 && x + width < layout.width;
    const gap = kind === 'request' ? 2 : 16; // an answer must stand nearer to its own request than to the next
    if (hasRoom) rowEnds.set(y, x + width + gap);
    return { incident, sign, text, start: hasRoom ? { x, y } : undefined };
  });
}

/** A write and the answer that waited for it end at the same moment. The write is the cause, so it stands first. */
function inReadingOrder(a: Incident, b: Incident): number {
  if (a.time !== b.time) return a.time - b.time;
  return Number(b.kind === 'milestone') - Number(a.kind === 'milestone');
}

/** The outer lanes have their labels outside, away from the messages. Between them, what a disk has stored stands below. */
function isLabelBelow({ kind, server }: Incident, { servers }: Layout): boolean {
  if (kind === 'violation') return true;
  if (server === servers[0]) return false;
  return server === servers.at(-1) || kind === 'milestone';
}

function shortened(text: string): string {
  const characters = [...text];
  return characters.length > label.longest ? `${characters.slice(0, label.longest - 1).join('')}…` : text;
}

function widthOf(text: string): number {
  return text.length * label.characterWidth;
}

/**
 * Gives each arrow's badge a place on that arrow that touches no lane, no label and no other badge. An arrow for which
 * no such place is left gets no badge until a person zooms in, or it is the `shown` one.
 */
export function placeBadges(
  arrows: readonly Arrow[],
  labels: readonly Label[],
  layout: Layout,
  shown: Message | undefined,
): Map<Message, Point> {
  const places = new Map<Message, Point>();
  const isOffLabels = (point: Point): boolean => !labels.some((each) => touches(point, each));
  const neighboursOf = (point: Point): Message[] => {
    const near = [...places].filter(
      ([, { x, y }]) => Math.hypot(x - point.x, y - point.y) < 2 * badgeRadius + clearance,
    );
    return near.map(([message]) => message);
  };
  // Those in flight come last, so that no badge moves once its message has arrived.
  const inOrder = arrows
    .filter(({ message }) => hasBadge(message))
    .sort((a, b) => a.points.at(-1)!.x - b.points.at(-1)!.x);
  for (const arrow of inOrder) {
    const place = placesOn(arrow, layout).find((point) => isOffLabels(point) && neighboursOf(point).length === 0);
    if (place) places.set(arrow.message, place);
  }
  const crowdedOut = inOrder.find(({ message }) => message === shown && !places.has(message));
  const [place] = crowdedOut ? placesOn(crowdedOut, layout) : [];
  if (!crowdedOut || !place) return places;
  for (const neighbour of neighboursOf(place)) places.delete(neighbour);
  return places.set(crowdedOut.message, place);
}

function hasBadge({ isHeartbeat, sentAt, landedAt }: Message): boolean {
  return !isHeartbeat && landedAt !== sentAt;
}

/** The points of an arrow at which a badge is clear of all lanes, beginning with those that are farthest from any. */
function placesOn({ message, points }: Arrow, layout: Layout): Point[] {
  const fromY = layout.y(message.from);
  const toY = layout.y(message.to);
  const heights = Array.from(
    { length: placesPerArrow },
    (_, index) => fromY + ((toY - fromY) * index) / placesPerArrow,
  );
  const roomAt = (y: number): number =>
    Math.round(Math.min(...layout.servers.map((server) => Math.abs(layout.y(server) - y))));
  const clear = heights.map((y) => ({ y, room: roomAt(y) })).filter(({ room }) => room >= badgeRadius + clearance);
  return clear.sort((a, b) => b.room - a.room).flatMap(({ y }) => pointAtHeight(points, y) ?? []);
}

/** Undefined if the way has not come so far. */
function pointAtHeight(points: readonly Point[], y: number): Point | undefined {
  for (const [index, end] of points.slice(1).entries()) {
    const start = points[index]!;
    const share = (y - start.y) / (end.y - start.y);
    if (share >= 0 && share <= 1) return { x: start.x + (end.x - start.x) * share, y };
  }
  return undefined;
}

function touches({ x, y }: Point, { start, text }: Label): boolean {
  if (!start) return false;
  const reach = badgeRadius + clearance;
  const isBeside = x < start.x - reach || x > start.x + widthOf(text) + reach;
  return !isBeside && y > start.y - label.height - reach && y < start.y + reach;
}
