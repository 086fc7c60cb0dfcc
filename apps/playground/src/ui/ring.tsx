import type { NodeId } from '@synod/kernel';
import type { ReactNode } from 'react';
import type { Majority } from '../lessons/lesson.js';
import { linkName, progressOf, type DiskView, type Message, type ServerView } from '../run/records.js';
import { writers } from '../systems/tokens.js';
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

/** The circle of a token's server is larger, because it holds a value and a tag. */
const serverRadii = { plain: 21, withToken: 28 };
/** How many characters of a token's name, with its quotes, fit into a circle. */
const nameCharacters = 8;
const lineHeight = 13;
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
  const token = shownToken(view);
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
          <Server key={server.id} view={view} server={server} place={places.get(server.id)!} token={token} />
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
      {token !== undefined && <p className="token">Token {token}</p>}
    </section>
  );
}

/** The token whose copies the circles show: the one that a client has last asked for. Undefined in other systems. */
function shownToken({ run, cursor }: View): string | undefined {
  if (run.setup.system !== 'tokens') return undefined;
  const asked = run.script.actions.flatMap(({ at, action }) => (at <= cursor && 'token' in action ? action.token : []));
  return asked.findLast((token) => writers.has(token)) ?? [...writers.keys()][0];
}

function radiusIn({ run }: View): number {
  return run.setup.system === 'tokens' ? serverRadii.withToken : serverRadii.plain;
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

interface ServerProps {
  readonly view: View;
  readonly server: ServerView;
  readonly place: Point;
  readonly token: string | undefined;
}

function Server({ view, server, place, token }: ServerProps): ReactNode {
  const serverRadius = radiusIn(view);
  const { id, state, role } = server;
  const troubles = troublesOf(server);
  const isViolator = view.frame.violation?.server === id;
  const isLeader = role === 'leader';
  const words = [...(isLeader ? [role] : []), ...troubles, ...(isViolator ? ['violation'] : [])];
  const holdings = holdingsOf(server.disk, token);
  const name = [id, ...holdings].join(' ');
  const nameY = 5 - (holdings.length * lineHeight) / 2;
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
      <text className="name" y={nameY}>
        {id}
      </text>{' '}
      {holdings.map((text, index) => (
        <text key={index} className={token === undefined ? 'balance' : 'copy'} y={nameY + (index + 1) * lineHeight}>
          {text}{' '}
        </text>
      ))}
      <text className={classes('caption', (troubles.length > 0 || isViolator) && 'trouble')} y={captionY}>
        {words.join(', ')}
      </text>
    </g>
  );
}

/** The lines below a server's name: its balance, or its copy of a token. */
function holdingsOf({ balance, copies }: DiskView, token: string | undefined): string[] {
  if (balance !== undefined) return [String(balance)];
  const copy = token === undefined ? undefined : copies?.get(token);
  if (!copy) return [];
  const characters = Array.from(copy.name);
  const isLong = characters.length > nameCharacters;
  return [isLong ? `${characters.slice(0, nameCharacters - 1).join('')}…` : copy.name, copy.tag];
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
  const margin = Math.min(radiusIn(view) + messageRadius + 12, 0.36 * length);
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
      <Badge name={message.name} radius={messageRadius} />
      {isLost && <LossSign size={8} />}
    </g>
  );
}
