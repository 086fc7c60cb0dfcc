import type { ReactNode } from 'react';
import { messageDefinitions } from '../lessons/definitions.js';
import type { Message } from '../run/records.js';
import { classes } from './controls.js';
import { Term } from './term.js';

/** How messages of one type are drawn. A request is filled and has a capital letter; a reply is hollow. */
interface Look {
  readonly letter: string;
  readonly phase: 'first' | 'second' | 'commit' | 'refusal' | 'other' | 'quiet';
  readonly isReply: boolean;
}

function request(letter: string, phase: Look['phase']): Look {
  return { letter, phase, isReply: false };
}

function reply(letter: string, phase: Look['phase']): Look {
  return { letter, phase, isReply: true };
}

/** In the order of the legend. */
const looks: Readonly<Record<string, Look>> = {
  forward: request('C', 'other'),
  probe: request('Q', 'other'),
  stance: reply('q', 'other'),
  prepare: request('P', 'first'),
  promise: reply('p', 'first'),
  accept: request('A', 'second'),
  accepted: reply('a', 'second'),
  commit: request('C', 'commit'),
  nack: reply('n', 'refusal'),
  withdraw: request('W', 'quiet'),
  takeover: request('T', 'other'),
  fetch: request('F', 'other'),
  blocks: reply('b', 'other'),
  read: request('R', 'first'),
  value: reply('v', 'first'),
  write: request('W', 'second'),
  impose: request('M', 'commit'),
  ack: reply('k', 'second'),
  heartbeat: request('H', 'commit'),
  status: request('S', 'quiet'),
  introduce: request('D', 'quiet'),
  acquainted: reply('d', 'quiet'),
};

function lookOf(name: string): Look {
  return looks[name] ?? request('?', 'quiet');
}

/** The classes that give a message its colour and its kind of line. */
export function classesOf({ name, isHeartbeat }: Pick<Message, 'name' | 'isHeartbeat'>): string {
  const { phase, isReply } = lookOf(name);
  return classes('message', isHeartbeat ? 'quiet' : phase, isReply && 'reply');
}

/** A message's sign, centred on the origin. It belongs in an element with {@link classesOf}. */
export function Badge({ name, radius }: { readonly name: string; readonly radius: number }): ReactNode {
  return (
    <>
      <circle className="halo" r={radius + 3.5} />
      <circle className="badge" r={radius} />
      <text className="letter" fontSize={radius * 1.3} y={radius * 0.42}>
        {lookOf(name).letter}
      </text>
    </>
  );
}

/** The sign of a lost message, centred on the origin. */
export function LossSign({ size }: { readonly size: number }): ReactNode {
  return <path className="loss" d={`M${-size} ${-size}L${size} ${size}M${size} ${-size}L${-size} ${size}`} />;
}

export function InlineBadge({ name }: { readonly name: string }): ReactNode {
  return (
    <svg className="inline-badge" viewBox="-10 -10 20 20" aria-hidden="true">
      <g className={classesOf({ name, isHeartbeat: false })}>
        <Badge name={name} radius={8.5} />
      </g>
    </svg>
  );
}

export function Legend({ messages }: { readonly messages: readonly Message[] }): ReactNode {
  const used = new Set(messages.map(({ name }) => name));
  return (
    <ul className="legend" aria-label="Types of messages">
      {Object.keys(looks)
        .filter((name) => used.has(name))
        .map((name) => (
          <li key={name}>
            <InlineBadge name={name} /> <Term definition={messageDefinitions[name]}>{name}</Term>
          </li>
        ))}
    </ul>
  );
}
