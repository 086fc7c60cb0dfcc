import { useRef, type ReactNode } from 'react';
import type { Incident, Message } from '../run/records.js';
import { asButton, Button, classes, Icon } from './controls.js';
import { arrowOf, badgeRadius, layOut, margin, namesWidth, placeBadges, placeLabels } from './diagram-layout.js';
import type { Arrow, Label, Layout, Point } from './diagram-layout.js';
import { useZoom, type Zoom } from './diagram-zoom.js';
import { Badge, classesOf, Legend, LossSign } from './message-badge.js';
import { isMessageFaded, isServerFaded, troublesOf, type View, type ViewProps } from './view.js';

/** A gap is marked as shortened if it is longer than this. */
const longGapMs = 40;
const gapLabelWidth = 44;

/** The space-time diagram: a lane for each server, with time running to the right, up to the moment that is shown. */
export function Diagram({ view }: ViewProps): ReactNode {
  const { run, track, cursor, frame } = view;
  const box = useRef<HTMLDivElement>(null);
  const zoom = useZoom(box, view);
  const servers = frame.servers.map(({ id }) => id);
  const layout = layOut(zoom.viewport, track, cursor, servers);
  const { width, height, since, until } = layout;
  const messages = track.messagesIn(since, until);
  const arrows = messages.map((message) => arrowOf(message, layout, cursor));
  const labels = placeLabels(run.recording.incidentsIn(since - 0.001, until), layout);
  const badges = placeBadges(arrows, labels, layout, view.message);
  const now = layout.x(cursor);
  return (
    <section className="panel diagram" aria-label="Space-time diagram">
      <div ref={box} className="canvas" {...zoom.handlers}>
        <svg
          viewBox={`0 0 ${width} ${height}`}
          role="group"
          aria-label="The messages so far. Step through them with the arrow keys."
        >
          <Gaps view={view} layout={layout} />
          {servers.map((id) => (
            <line key={id} className="lane" x1={0} x2={width - 12} y1={layout.y(id)} y2={layout.y(id)} />
          ))}
          <Troubles view={view} layout={layout} />
          <line className="now" x1={now} x2={now} y1={margin.top - 22} y2={height - margin.bottom + 22} />
          <rect className="backdrop" width={width} height={height} />
          {arrows.map((arrow) => (
            <Way key={arrow.message.id} view={view} arrow={arrow} />
          ))}
          {[...badges].map(([message, { x, y }]) => (
            <g key={message.id} {...selectable(view, message)} transform={`translate(${x} ${y})`}>
              <Badge name={message.name} radius={badgeRadius} />
            </g>
          ))}
          {labels.map((label, index) => (
            <IncidentMark key={`${label.incident.time} ${index}`} view={view} layout={layout} label={label} />
          ))}
          <rect className="gutter" x={-namesWidth} width={2 * namesWidth} height={height} />
          <text className="axis" x={12} y={18}>
            time →
          </text>
          {servers.map((id) => (
            <g
              key={id}
              className={classes('lane-name', isServerFaded(view, id) && 'faded')}
              transform={`translate(19 ${layout.y(id)})`}
              {...asButton(`Lane of ${id}`, () => view.select({ kind: 'server', id }))}
            >
              <circle className="halo" r={13} />
              <text y={4.5}>{id}</text>
            </g>
          ))}
        </svg>
      </div>
      <Tools view={view} zoom={zoom} />
      <Legend messages={messages} />
    </section>
  );
}

function Tools({ view, zoom }: { readonly view: View; readonly zoom: Zoom }): ReactNode {
  return (
    <div className="tools">
      {view.selection && <Button onPress={() => view.select(undefined)}>Show all</Button>}
      <Button label="Pan to earlier" isInactive={!zoom.hasEarlier} onPress={() => zoom.panBy(-0.5)}>
        <Icon name="left" />
      </Button>
      <Button label="Pan to later" isInactive={!zoom.hasLater} onPress={() => zoom.panBy(0.5)}>
        <Icon name="right" />
      </Button>
      <Button label="Zoom out" isInactive={!zoom.canZoomOut} onPress={() => zoom.zoomBy(Math.SQRT1_2)}>
        <Icon name="minus" />
      </Button>
      <Button label="Zoom in" isInactive={!zoom.canZoomIn} onPress={() => zoom.zoomBy(Math.SQRT2)}>
        <Icon name="plus" />
      </Button>
    </div>
  );
}

interface PartProps {
  readonly view: View;
  readonly layout: Layout;
}

/** Says how long each stretch of idle time has lasted, because it is not drawn to scale. */
function Gaps({ view: { track, cursor }, layout }: PartProps): ReactNode {
  const marks = track.marks.slice(track.markIndexAt(layout.since), track.markIndexAt(layout.until) + 1);
  const { height } = layout;
  let lastLabelAt = namesWidth - gapLabelWidth / 2;
  return marks.map(({ time }) => {
    const end = Math.min(track.markAfter(time)?.time ?? cursor, cursor);
    const ms = end - time;
    if (ms < longGapMs) return undefined;
    const middle = (layout.x(time) + layout.x(end)) / 2;
    const hasLabel = middle - lastLabelAt >= gapLabelWidth;
    if (hasLabel) lastLabelAt = middle;
    return (
      <g key={time} className="gap">
        <rect x={middle - 7} y={margin.top - 22} width={14} height={height - margin.top - margin.bottom + 44} rx={3} />
        {hasLabel && (
          <text x={middle} y={height - 5}>
            {ms < 1_000 ? `${ms.toFixed(0)} ms` : `${(ms / 1_000).toFixed(1)} s`}
          </text>
        )}
      </g>
    );
  });
}

/** Draws a band over each lane for as long as its server is down, paused or silent. */
function Troubles({ view: { run, cursor, frame }, layout }: PartProps): ReactNode {
  const frames = run.recording.framesIn(layout.since, layout.until);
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

/** The properties of a shape that stands for a message. */
function selectable(view: View, message: Message): Record<string, unknown> {
  return {
    className: classes(
      classesOf(message),
      message === view.message && 'chosen',
      isMessageFaded(view, message) && 'faded',
    ),
    'data-message': message.id,
    // Not `onClick`, because a moving shape may have left the pointer by the time the button is released.
    onPointerDown: () => view.select({ kind: 'message', id: message.id }),
  };
}

function Way({ view, arrow: { message, points, cross } }: { readonly view: View; readonly arrow: Arrow }): ReactNode {
  const tip = points.at(-1)!;
  const before = points.at(-2)!;
  const degrees = (Math.atan2(tip.y - before.y, tip.x - before.x) * 180) / Math.PI;
  const hasNose = !cross && tip.y !== before.y;
  return (
    <g {...selectable(view, message)}>
      <polyline className="reach" points={lineThrough(cross ? [...points, cross] : points)} />
      <polyline className="way" points={lineThrough(points)} />
      {hasNose && (
        <path className="nose" d="M0 0L-8 -3.2L-8 3.2z" transform={`translate(${tip.x} ${tip.y}) rotate(${degrees})`} />
      )}
      {cross && <polyline className="missed" points={lineThrough([tip, cross])} />}
      {cross && (
        <g transform={`translate(${cross.x} ${cross.y})`}>
          <LossSign size={3.5} />
        </g>
      )}
    </g>
  );
}

function lineThrough(points: readonly Point[]): string {
  return points.map(({ x, y }) => `${x},${y}`).join(' ');
}

function IncidentMark({ view, layout, label }: PartProps & { readonly label: Label }): ReactNode {
  const { incident, sign, start, text } = label;
  const { kind, server } = incident;
  return (
    <g className={classes('incident', kind, isServerFaded(view, server) && 'faded')}>
      {server === undefined ? (
        <line x1={sign.x} x2={sign.x} y1={sign.y} y2={layout.height - margin.bottom + 22} />
      ) : (
        <IncidentSign kind={kind} x={sign.x} y={sign.y} />
      )}
      {start && <text {...start}>{text}</text>}
    </g>
  );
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
