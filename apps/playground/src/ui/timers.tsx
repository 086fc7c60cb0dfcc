// What the servers will do by themselves, so that a page at rest is never taken for the end of a run.
import type { NodeId } from '@synod/kernel';
import type { ReactNode } from 'react';
import { timerEffects } from '../lessons/definitions.js';
import type { ServerView, Timer } from '../run/records.js';
import { Button, classes } from './controls.js';
import { Explained } from './term.js';
import type { View } from './view.js';

interface TimerProps {
  readonly view: View;
  readonly server: ServerView;
}

/** The timers of a paused server do not end. */
function timerOf({ run, cursor }: View, { id, state }: ServerView): Timer | undefined {
  return state === 'running' ? run.recording.timerAt(id, cursor).timer : undefined;
}

function showWait({ cursor }: View, { dueAt }: Timer): string {
  const ms = Math.max(0, dueAt - cursor);
  return ms < 100 ? `${ms.toFixed(0)} ms` : `${(ms / 1_000).toFixed(1)} s`;
}

/** A server's next timer, to which a press jumps. */
export function TimerButton({ view, server }: TimerProps): ReactNode {
  const timer = timerOf(view, server);
  if (!timer) return <div className="none">–</div>;
  const wait = showWait(view, timer);
  return (
    <div>
      <button
        type="button"
        className={classes('timer', timer.purpose)}
        title={`In ${wait}, ${server.id} ${timerEffects[timer.purpose]}. Jump there.`}
        onClick={() => void view.player.jumpTo(timer.dueAt)}
      >
        {timer.purpose} <span>{wait}</span>
      </button>
    </div>
  );
}

/** An arc around the origin that shrinks until the server's timer ends. Heartbeats have none. */
export function TimerArc({ view, server, radius }: TimerProps & { readonly radius: number }): ReactNode {
  const timer = timerOf(view, server);
  if (!timer || timer.purpose === 'heartbeat') return undefined;
  const setAt = view.run.recording.timerAt(server.id, view.cursor).time;
  const share = Math.max(0, timer.dueAt - view.cursor) / Math.max(1, timer.dueAt - setAt);
  return (
    <circle className="countdown" r={radius} pathLength={1} strokeDasharray={`${share} 1`} transform="rotate(-90)" />
  );
}

/** The servers that have a pending transfer, and can act on it. */
export function serversThatRetry({ frame }: View): ServerView[] {
  return frame.servers.filter(({ state, disk }) => state === 'running' && (disk.fields.Pending?.length ?? 0) > 0);
}

/** Says why a transfer waits, and offers the two ways on. */
export function Retries({
  view,
  servers,
}: {
  readonly view: View;
  readonly servers: readonly ServerView[];
}): ReactNode {
  return (
    <>
      <Explained text="A transfer is pending until a round brings its money. Pay the account from another one, and wait for the retry." />
      {servers.map((server) => (
        <Retry key={server.id} view={view} server={server} />
      ))}
    </>
  );
}

function Retry({ view, server }: TimerProps): ReactNode {
  const timer = timerOf(view, server);
  const { text, withdrawal } = server.disk.fields.Pending![0]!;
  return (
    <div className="retry" role="group" aria-label={`Pending at ${server.id}`}>
      <p>
        <b>{text}</b> {showRetry(view, server.id, timer)}
      </p>
      <div className="row">
        <Button isInactive={timer?.purpose !== 'retry'} onPress={() => view.player.jumpTo(timer!.dueAt)}>
          Jump to the retry
        </Button>
        <Button onPress={() => view.player.act(withdrawal!)}>Withdraw</Button>
      </div>
    </div>
  );
}

function showRetry(view: View, server: NodeId, timer: Timer | undefined): string {
  return timer?.purpose === 'retry'
    ? `${server} tries again in ${showWait(view, timer)}.`
    : `${server} is trying again.`;
}
