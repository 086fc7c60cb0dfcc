import type { NodeId, Time } from '@synod/kernel';
import { useLayoutEffect, useRef, useState, type ReactNode } from 'react';
import { progressOf, type Frame, type Incident, type Message } from '../run/records.js';
import { classes } from './controls.js';
import { Badge, classesOf, Legend, LossSign } from './message-badge.js';
import { isLostBy, troublesOf, type View, type ViewProps } from './view.js';

// Lengths are in the units of the drawing, whose height is fixed and whose width follows the panel.
const height = 270;
const margin = { left: 40, right: 76, top: 42, bottom: 40 };
const unitsPerMs = 3.8;
/** An estimate for the labels' font, so that they can be kept apart without measuring them. */
const unitsPerCharacter = 6.2;
const longestLabel = 26;
/** A gap is marked as shortened if it is longer than this. */
const longGapMs = 40;

/** Where things go in the part of the run that is in view. */
interface Layout {
  readonly width: number;
  /** The time at the left edge, or a little before it. */
  readonly since: Time;
  readonly x: (time: Time) => number;
  readonly y: (server: NodeId) => number;
}

/** The space-time diagram: a lane for each server, with time running to the right, up to the moment that is shown. */
export function Diagram({ view }: ViewProps): ReactNode {
  const box = useRef<HTMLDivElement>(null);
  const [width, setWidth] = useState(2 * height);
  useLayoutEffect(() => {
    const element = box.current!;
    const measure = (): void => setWidth((height * element.clientWidth) / Math.max(1, element.clientHeight));
    const observer = new ResizeObserver(measure);
    observer.observe(element);
    return () => observer.disconnect();
  }, []);

  const { track, cursor, frame } = view;
  const layout = layOut(view, width);
  const messages = track.messagesIn(layout.since, cursor);
  const now = layout.x(cursor);
  return (
    <section className="panel diagram" aria-label="Space-time diagram">
      <div ref={box}>
        <svg
          viewBox={`0 0 ${width} ${height}`}
          role="img"
          aria-label="The messages so far. Step through them with the arrow keys."
        >
          <Gaps view={view} layout={layout} />
          {frame.servers.map(({ id }) => (
            <line key={id} className="lane" x1={0} x2={width - 12} y1={layout.y(id)} y2={layout.y(id)} />
          ))}
          <Troubles view={view} layout={layout} />
          <line className="now" x1={now} x2={now} y1={margin.top - 22} y2={height - margin.bottom + 22} />
          {messages.map((message) => (
            <Arrow key={message.id} view={view} layout={layout} message={message} />
          ))}
          <Incidents view={view} layout={layout} />
          <text className="axis" x={width - 12} y={18}>
            time →
          </text>
          <rect className="gutter" width={margin.left - 4} height={height} />
          {frame.servers.map(({ id }) => (
            <text key={id} className="lane-name" x={12} y={layout.y(id) + 4}>
              {id}
            </text>
          ))}
        </svg>
      </div>
      <Legend messages={messages} />
    </section>
  );
}

function layOut({ track, cursor, frame }: View, width: number): Layout {
  const left = margin.left + 12;
  const span = Math.max(1, width - left - margin.right) / unitsPerMs;
  const first = Math.max(0, track.positionOf(cursor) - span);
  const laneGap = (height - margin.top - margin.bottom) / (frame.servers.length - 1);
  return {
    width,
    since: track.timeAt(first - left / unitsPerMs),
    x: (time) => left + (track.positionOf(time) - first) * unitsPerMs,
    y: (server) => margin.top + laneGap * frame.servers.findIndex(({ id }) => id === server),
  };
}

interface PartProps {
  readonly view: View;
  readonly layout: Layout;
}

/** Says how long each stretch of idle time has lasted, because it is not drawn to scale. */
function Gaps({ view: { track, cursor }, layout }: PartProps): ReactNode {
  const marks = track.marks.slice(track.markIndexAt(layout.since), track.markIndexAt(cursor) + 1);
  return marks.map(({ time }, index) => {
    const end = marks[index + 1]?.time ?? cursor;
    const ms = end - time;
    if (ms < longGapMs) return undefined;
    const middle = (layout.x(time) + layout.x(end)) / 2;
    return (
      <g key={time} className="gap">
        <rect x={middle - 7} y={margin.top - 22} width={14} height={height - margin.top - margin.bottom + 44} rx={3} />
        <text x={middle} y={height - 5}>
          {ms < 1_000 ? `${ms.toFixed(0)} ms` : `${(ms / 1_000).toFixed(1)} s`}
        </text>
      </g>
    );
  });
}

/** Draws a band over each lane for as long as its server is down, paused or silent. */
function Troubles({ view: { run, cursor, frame }, layout }: PartProps): ReactNode {
  const frames = run.recording.framesIn(layout.since, cursor);
  return frame.servers.map(({ id }, lane) => {
    const troubles = frames.map(({ servers }) => troublesOf(servers[lane]!)[0]);
    const changes = frames.flatMap(({ time }, index) => {
      const trouble = troubles[index];
      return index === 0 || trouble !== troubles[index - 1] ? [{ time, trouble }] : [];
    });
    return changes.map(({ time, trouble }, index) => {
      if (trouble === undefined) return undefined;
      const y = layout.y(id);
      const x1 = Math.max(0, layout.x(time));
      const x2 = layout.x(changes[index + 1]?.time ?? cursor);
      return (
        <line
          key={`${id} ${time}`}
          className={classes('trouble', trouble === 'down' && 'down')}
          x1={x1}
          x2={x2}
          y1={y}
          y2={y}
        />
      );
    });
  });
}

function Arrow({ view, layout, message }: PartProps & { readonly message: Message }): ReactNode {
  const { cursor, player } = view;
  const until = Math.min(cursor, message.landedAt ?? Infinity);
  const pointAt = (time: Time): { x: number; y: number } => {
    const fromY = layout.y(message.from);
    return { x: layout.x(time), y: fromY + (layout.y(message.to) - fromY) * progressOf(message, time) };
  };
  const corners = message.legs.map(({ since }) => since).filter((since) => since <= until);
  const points = [...corners, until].map(pointAt);
  const start = points[0]!;
  const isLost = isLostBy(message, cursor);
  const isUnsent = message.landedAt === message.sentAt;
  // One that never left gets a stub in the direction of its receiver.
  if (isUnsent) points[1] = { x: start.x + 16, y: start.y + (layout.y(message.to) - start.y) * 0.3 };
  const tip = points.at(-1)!;
  const hasLanded = until === message.landedAt;
  const hasArrived = hasLanded && !isLost;
  const before = points.at(-2)!;
  const middle = { x: (before.x + tip.x) / 2, y: (before.y + tip.y) / 2 };
  const sign = hasLanded ? middle : tip;
  const degrees = (Math.atan2(tip.y - before.y, tip.x - before.x) * 180) / Math.PI;
  const line = points.map(({ x, y }) => `${x},${y}`).join(' ');
  const hasBadge = !isUnsent && !message.isHeartbeat;
  return (
    <g
      className={classes(classesOf(message), message === view.message && 'chosen')}
      data-message={message.id}
      onPointerDown={() => player.pick(message.id)}
    >
      <polyline className="reach" points={line} />
      <polyline className="way" points={line} />
      {hasArrived && (
        <path className="nose" d="M0 0L-8 -3.2L-8 3.2z" transform={`translate(${tip.x} ${tip.y}) rotate(${degrees})`} />
      )}
      {isLost && (
        <g transform={`translate(${tip.x} ${tip.y})`}>
          <LossSign size={3.5} />
        </g>
      )}
      {hasBadge && (
        <g transform={`translate(${sign.x} ${sign.y})`}>
          <Badge type={message.type} radius={6.5} />
        </g>
      )}
    </g>
  );
}

function Incidents({ view: { run, cursor, frame }, layout }: PartProps): ReactNode {
  const incidents = run.recording.incidentsIn(layout.since - 0.001, cursor);
  /** Where the last label of each row ends. A label that would overlap it moves to the right. */
  const rowEnds = new Map<string, number>();
  return incidents.map((incident, index) => {
    const { time, kind, server } = incident;
    const x = layout.x(time);
    const label = shortened(incident);
    const isBelow = isLabelBelow(incident, frame);
    const row = `${server} ${isBelow}`;
    const labelX = Math.max(x - 4, rowEnds.get(row) ?? -Infinity);
    // A crowd of labels would leave the panel, and their marks are enough.
    const hasRoom = labelX - x < 130;
    const gap = kind === 'request' ? 2 : 16; // an answer must stand nearer to its own request than to the next
    if (hasRoom) rowEnds.set(row, labelX + label.length * unitsPerCharacter + gap);
    const y = server === undefined ? margin.top - 20 : layout.y(server);
    return (
      <g key={`${time} ${index}`} className={classes('incident', kind)}>
        {server === undefined ? (
          <line x1={x} x2={x} y1={y} y2={height - margin.bottom + 22} />
        ) : (
          <IncidentSign kind={kind} x={x} y={y} />
        )}
        {hasRoom && (
          <text x={labelX} y={isBelow ? y + 16 : y - 8}>
            {label}
          </text>
        )}
      </g>
    );
  });
}

/** The outer lanes have their labels outside, away from the messages. Between them, what a disk has stored stands below. */
function isLabelBelow({ kind, server }: Incident, { servers }: Frame): boolean {
  if (kind === 'violation') return true;
  if (server === servers[0]!.id) return false;
  return server === servers.at(-1)!.id || kind === 'milestone';
}

function IncidentSign({
  kind,
  x,
  y,
}: {
  readonly kind: Incident['kind'];
  readonly x: number;
  readonly y: number;
}): ReactNode {
  switch (kind) {
    case 'request':
    case 'answer':
      return <circle cx={x} cy={y} r={3.2} />;
    case 'milestone':
      return <rect x={x - 3.5} y={y - 3.5} width={7} height={7} rx={1} />;
    case 'fault':
      return <path d={`M${x} ${y - 5}l5 5l-5 5l-5 -5z`} />;
    case 'violation':
      return <circle cx={x} cy={y} r={9} />;
  }
}

function shortened({ label }: Incident): string {
  const characters = [...label];
  return characters.length > longestLabel ? `${characters.slice(0, longestLabel - 1).join('')}…` : label;
}
