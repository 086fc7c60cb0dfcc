import type { Time } from '@synod/kernel';
import type { ReactNode } from 'react';
import { delayMs } from '../run/message-log.js';
import type { Message, Violation } from '../run/records.js';
import { showTime } from '../run/script.js';
import { Button, Icon } from './controls.js';
import { InlineBadge } from './message-badge.js';
import { hasTravelled } from './player.js';
import type { View, ViewProps } from './view.js';

/** Describes one message, or the violation that has ended the run. */
export function Inspector({ view }: ViewProps): ReactNode {
  const { frame, message, picked } = view;
  if (frame.violation && picked === undefined) return <ViolationReport view={view} violation={frame.violation} />;
  return (
    <section className="panel inspector" aria-label="Message">
      {message ? (
        <MessageReport view={view} message={message} />
      ) : (
        <p className="empty">Click a message to see what it carries, and what its receiver did with it.</p>
      )}
    </section>
  );
}

function MessageReport({ view, message }: { readonly view: View; readonly message: Message }): ReactNode {
  const { player, cursor, motion } = view;
  const { id, name, from, to, copyOf, landedAt = Infinity } = message;
  const when = landedAt > cursor ? '' : ' This goes back to when it was in flight.';
  const interfere = (action: 'drop' | 'delay' | 'duplicate', text: string, hint: string): ReactNode => (
    <Button
      hint={hint + when}
      isInactive={!hasTravelled(message)}
      onPress={() => player.act({ type: action, message: id })}
    >
      {text}
    </Button>
  );
  return (
    <>
      <div className="story">
        <header>
          <h2>
            <InlineBadge name={name} /> {name} <span>from</span> {from} <span>to</span> {to}
            {copyOf !== undefined && <span> (a duplicate)</span>}
          </h2>
          {interfere('drop', 'Drop', 'The network loses it.')}
          {interfere('delay', 'Delay', `It arrives ${delayMs} ms later.`)}
          {interfere('duplicate', 'Duplicate', 'It arrives twice.')}
        </header>
        <p aria-live={motion === 'playing' ? 'off' : 'polite'}>{sentenceOn(message, cursor)}</p>
      </div>
      <pre tabIndex={0} aria-label="Contents">
        {message.contents().join('\n')}
      </pre>
    </>
  );
}

/** It does not give away what the recording knows of the future. */
function sentenceOn({ to, sentAt, legs, landedAt = Infinity, end }: Message, cursor: Time): string {
  if (end && end.time <= cursor) return end.sentence;
  if (landedAt <= cursor) return `It has arrived, and waits until ${to} resumes.`;
  const { due } = legs.findLast(({ since }) => since <= cursor) ?? legs[0]!;
  return `It was sent at ${showTime(sentAt)}, and is due at ${showTime(due)}. Step forwards to see what ${to} does with it.`;
}

function ViolationReport({ view, violation }: { readonly view: View; readonly violation: Violation }): ReactNode {
  const { check, server, time, what } = violation;
  return (
    <section className="panel inspector violated" aria-label="Violation">
      <div className="story" role="alert">
        <header>
          <h2>
            <Icon name="cross" /> Violation at {server}, {showTime(time)}
          </h2>
          <Button onPress={() => view.player.stepBack()}>Go back</Button>
        </header>
        <p>This no longer holds: “{check}”.</p>
      </div>
      <pre tabIndex={0} aria-label="What the check found">
        {what}
      </pre>
    </section>
  );
}
