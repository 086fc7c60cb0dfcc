import type { NodeId } from '@synod/kernel';
import type { ReactNode } from 'react';
import type { Majority } from '../lessons/lesson.js';
import { linkName, progressOf, type Message, type ServerView } from '../run/records.js';
import { asButton, classes } from './controls.js';
import { Badge, classesOf, LossSign } from './message-badge.js';
import { TimerArc } from './timers.js';
import {
  describeMessage,
  isLostBy,
  isMessageFaded,
  isServerFaded,
  troublesOf,
  type View,
  type ViewProps,
} from './view.js';

interface Point {
  readonly x: number;
  readonly y: number;
}

const serverRadius = 21;
const messageRadius = 9;
/** Opposite directions of a link keep to their own sides. */
const sideOffset = 10;
/** How long a lost message stays in view. */
const lossMs = 5;

/** The servers in a circle, with the messages that travel between them. */
export function Ring({ view }: ViewProps): ReactNode {
  const { frame, track, cursor } = view;
  const places = placesOf(frame.servers.map(({ id }) => id));
  const ids = [...places.keys()];
  const links = ids.flatMap((a, index) => ids.slice(index + 1).map((b) => [a, b] as const));
  const isInView = (message: Message): boolean => isLostBy(message, cursor) || (message.landedAt ?? Infinity) >= cursor;
  const messages = track.messagesIn(cursor - lossMs, cursor).filter(isInView);
  return (
    <section className="panel ring" aria-label="Servers and messages in flight">
      <svg viewBox="-165 -150 330 300" role="group">
        <rect
          className="backdrop"
          x={-999}
          y={-999}
          width={1998}
          height={1998}
          onClick={() => view.select(undefined)}
        />
        {view.stage?.majorities.map((majority, index) => (
          <Outline key={majority.label} majority={majority} places={places} isFirst={index === 0} />
        ))}
        {links.map(([a, b]) => (
          <Link key={linkName(a, b)} from={places.get(a)!} to={places.get(b)!} isCut={frame.cuts.has(linkName(a, b))} />
        ))}
        {frame.servers.map((server) => (
          <Server key={server.id} view={view} server={server} place={places.get(server.id)!} />
        ))}
        {messages.map((message) => (
          <Flying
            key={message.id}
            view={view}
            message={message}
            from={places.get(message.from)!}
            to={places.get(message.to)!}
          />
        ))}
      </svg>
    </section>
  );
}

/** S1 is at the top. The figure is centred by its extent, which for a triangle is not its circle's centre. */
function placesOf(ids: readonly NodeId[]): Map<NodeId, Point> {
  const radius = ids.length === 3 ? 124 : 106;
  const points = ids.map((_, index) => {
    const angle = (2 * Math.PI * index) / ids.length;
    return { x: radius * Math.sin(angle), y: -radius * Math.cos(angle) };
  });
  const middle = (Math.max(...points.map(({ y }) => y)) - radius) / 2;
  return new Map(points.map(({ x, y }, index) => [ids[index]!, { x, y: y - middle }]));
}

function Link({ from, to, isCut }: { readonly from: Point; readonly to: Point; readonly isCut: boolean }): ReactNode {
  return <line className={classes('link', isCut && 'cut')} x1={from.x} y1={from.y} x2={to.x} y2={to.y} />;
}

interface OutlineProps {
  readonly majority: Majority;
  readonly places: ReadonlyMap<NodeId, Point>;
  readonly isFirst: boolean;
}

/** A band around the servers of a majority. It is translucent, so that two of them show where they overlap. */
function Outline({ majority: { label, servers }, places, isFirst }: OutlineProps): ReactNode {
  const points = servers.map((server) => places.get(server)!);
  const [a, b] = points as [Point, Point];
  const degrees = (Math.atan((b.y - a.y) / (b.x - a.x)) * 180) / Math.PI;
  return (
    <g className={classes('majority', isFirst && 'first')}>
      <polyline points={points.map(({ x, y }) => `${x},${y}`).join(' ')} />
      <text transform={`translate(${(a.x + b.x) / 2} ${(a.y + b.y) / 2}) rotate(${degrees})`} y={isFirst ? -40 : 48}>
        {label}
      </text>
    </g>
  );
}

function Server({
  view,
  server,
  place,
}: {
  readonly view: View;
  readonly server: ServerView;
  readonly place: Point;
}): ReactNode {
  const { id, state, role } = server;
  const troubles = troublesOf(server);
  const isViolator = view.frame.violation?.server === id;
  const isLeader = role === 'leader';
  const words = [...(isLeader ? [role] : []), ...troubles, ...(isViolator ? ['violation'] : [])];
  const { balance } = server.disk;
  const hasBalance = balance !== undefined;
  const name = hasBalance ? `${id} ${balance}` : id;
  const captionY = place.y < -10 ? -serverRadius - 9 : serverRadius + 17;
  return (
    <g
      className={classes(
        'server',
        state,
        isLeader && 'leader',
        id === view.server && !view.stage && 'chosen',
        isServerFaded(view, id) && 'faded',
        isViolator && 'violator',
      )}
      transform={`translate(${place.x} ${place.y})`}
      {...asButton([name, ...words].join(', '), () => view.select({ kind: 'server', id }))}
    >
      <circle className="halo" r={serverRadius + 4.5} />
      <circle className="body" r={serverRadius} />
      {!view.stage && <TimerArc view={view} server={server} radius={serverRadius - 3} />}
      <text className="name" y={hasBalance ? -1 : 5}>
        {id}
      </text>{' '}
      {hasBalance && (
        <text className="balance" y={12}>
          {String(balance)}
        </text>
      )}{' '}
      <text className={classes('caption', (troubles.length > 0 || isViolator) && 'trouble')} y={captionY}>
        {words.join(', ')}
      </text>
    </g>
  );
}

interface FlyingProps {
  readonly view: View;
  readonly message: Message;
  readonly from: Point;
  readonly to: Point;
}

function Flying({ view, message, from, to }: FlyingProps): ReactNode {
  const length = Math.hypot(to.x - from.x, to.y - from.y);
  const along = { x: (to.x - from.x) / length, y: (to.y - from.y) / length };
  // Between close neighbours, a message needs all the room to be seen moving.
  const margin = Math.min(serverRadius + messageRadius + 12, 0.36 * length);
  const distance = margin + (length - 2 * margin) * progressOf(message, view.cursor);
  const x = from.x + along.x * distance - along.y * sideOffset;
  const y = from.y + along.y * distance + along.x * sideOffset;
  const degrees = (Math.atan2(along.y, along.x) * 180) / Math.PI;
  const isLost = isLostBy(message, view.cursor);
  return (
    <g
      className={classes(
        classesOf(message),
        message === view.message && 'chosen',
        isLost && 'lost',
        isMessageFaded(view, message) && 'faded',
      )}
      transform={`translate(${x} ${y})`}
      {...asButton(`${isLost ? 'lost ' : ''}${describeMessage(message)}`, () =>
        view.select({ kind: 'message', id: message.id }),
      )}
    >
      <path className="nose" d="M7 -6L15 0L7 6z" transform={`rotate(${degrees})`} />
      <Badge type={message.type} radius={messageRadius} />
      {isLost && <LossSign size={8} />}
    </g>
  );
}
