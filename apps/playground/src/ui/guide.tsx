import { counted } from '@synod/kernel/internal/narrator';
import { useEffect, useRef, type ReactNode } from 'react';
import type { Moment } from '../lessons/lesson.js';
import { lessons, neighbourOf, placeOf } from '../lessons/lessons.js';
import type { SetView } from '../run/records.js';
import type { SystemName } from '../run/script.js';
import { adviceFor } from './advice.js';
import { Button, classes, Eyebrow } from './controls.js';
import { ExerciseGuide } from './exercise.js';
import { RuleGuide } from './rules.js';
import { Explained } from './term.js';
import { Retries, serversThatRetry } from './timers.js';
import type { View, ViewProps } from './view.js';

const introductions: Readonly<Record<SystemName, { readonly title: string; readonly text: string }>> = {
  bank: {
    title: 'The bank',
    text: 'A server pays from its own account without a message. If it is short, it leads a round of Paxos to collect what the others have paid it. You can also drop a transaction file on this page.',
  },
  tokens: {
    title: 'The token manager',
    text: 'S1 writes token 101, and S2 writes token 102. Any server reads both. There is no leader: each read and each write needs only some majority.',
  },
  'multi-paxos': {
    title: 'The replica’s Multi-Paxos',
    text: 'One server leads, and the others forward their clients’ commands to it. Submit a command, and then try to keep it from being committed.',
  },
};

/** Says what is going on: the exercise, the lesson, the transaction file, or the system. */
export function Guide({ view }: ViewProps): ReactNode {
  const { lesson, exercise, run } = view;
  if (exercise) return <ExerciseGuide key={exercise} view={view} rule={exercise} />;
  if (lesson.moments) return <LessonGuide view={view} number={lesson.number} moments={lesson.moments} />;
  if (run.setup.file) return <FileGuide view={view} name={run.setup.file.name} />;
  return (
    <section className="panel guide" aria-label="Guide">
      <p className="eyebrow">Your own run</p>
      <div className="moment">
        <h2>{introductions[run.setup.system].title}</h2>
        <OwnRunText view={view} />
      </div>
      <footer>
        <Button
          hint={`Lesson ${placeOf(lesson.number)}, where you left it.`}
          onPress={() => view.player.openLesson(lesson.number)}
        >
          Back to the lesson
        </Button>
        <Button onPress={() => view.player.openSetup(run.setup)}>Start again</Button>
      </footer>
    </section>
  );
}

function OwnRunText({ view }: ViewProps): ReactNode {
  const { setup, script } = view.run;
  const waiting = serversThatRetry(view);
  if (waiting.length > 0) return <Retries view={view} servers={waiting} />;
  if (setup.rulesOff) return <RuleGuide view={view} />;
  return <Explained text={adviceFor(script)?.text ?? introductions[setup.system].text} />;
}

function LessonGuide({
  view,
  number,
  moments,
}: {
  readonly view: View;
  readonly number: number;
  readonly moments: readonly Moment[];
}): ReactNode {
  const { player, run, cursor, motion } = view;
  const index = moments.findLastIndex(({ time }) => time <= cursor);
  const { title, text, time } = moments[index]!;
  const isLast = index === moments.length - 1;
  const nextLabel = motion === 'playing' ? 'Skip' : 'Next';
  const isEnd = isLast && neighbourOf(number, 1) === undefined;
  return (
    <section className="panel guide whole" aria-label="Guide">
      <Eyebrow kind="lesson" name={lessons[number - 1]!.name}>
        Lesson {placeOf(number)}, stop {index + 1} of {moments.length}
      </Eyebrow>
      <div className={classes('moment', time !== cursor && !isLast && 'passed')} aria-live="polite">
        <h2>{title}</h2>
        <Explained key={time} text={text} />
      </div>
      <footer>
        <ol className="dots" aria-hidden="true">
          {moments.map((moment) => (
            <li key={moment.time} className={moment.time <= cursor ? 'reached' : undefined} />
          ))}
        </ol>
        <Button isInactive={cursor === moments[0]!.time} onPress={() => player.previousMoment()}>
          Back
        </Button>
        <Button isPrimary onPress={() => (isEnd ? player.openSetup(run.setup) : player.nextMoment())}>
          {isLast ? labelAfter(number) : nextLabel}
        </Button>
      </footer>
    </section>
  );
}

/** The label of the button at a lesson's last stop. */
function labelAfter(number: number): string {
  const next = neighbourOf(number, 1);
  if (next === undefined) return 'Your own run';
  return lessons[next - 1]!.setup.rulesOff ? 'Now without the rule' : 'Next lesson';
}

function FileGuide({ view, name }: { readonly view: View; readonly name: string }): ReactNode {
  const { player, frame } = view;
  const { sets } = frame;
  const next = sets.find(({ state }) => state !== 'played');
  const current = sets.findLast(({ state }) => state !== 'ahead') ?? sets[0]!;
  const currentItem = useRef<HTMLLIElement>(null);
  useEffect(() => {
    const item = currentItem.current!;
    item.parentElement!.scrollTop = item.offsetTop;
  }, [current.name]);
  return (
    <section className="panel guide" aria-label="Guide">
      <p className="eyebrow" title={name}>
        {counted(sets.length, 'set')} in {name}
      </p>
      <ol className="sets" tabIndex={0} aria-label="Sets">
        {sets.map((set) => (
          <li key={set.name} ref={set === current ? currentItem : undefined} className={set.state}>
            <SetRows set={set} />
          </li>
        ))}
      </ol>
      <footer>
        <Button onPress={() => player.openSetup(view.run.setup)}>Start again</Button>
        <Button isInactive={!next} onPress={() => player.playAllSets()}>
          Play all
        </Button>
        <Button
          isPrimary
          isInactive={!next || next.state === 'playing'}
          onPress={() => player.act({ type: 'play-set' })}
        >
          {playLabel(next)}
        </Button>
      </footer>
    </section>
  );
}

function playLabel(next: SetView | undefined): string {
  if (!next) return 'All played';
  if (next.state === 'playing') return `Set ${next.name} is playing`;
  return next.state === 'stopped' ? `Play set ${next.name} again` : `Play set ${next.name}`;
}

function SetRows({ set: { name, live, transfers, notes } }: { readonly set: SetView }): ReactNode {
  return (
    <>
      <h3>
        Set {name} <span>live: {live.join(' ') || 'none'}</span>
      </h3>
      {transfers.map(({ id, text, status, reason }) => (
        <p key={id} className="transfer" title={reason} data-transfer={id}>
          <span>{text}</span> <b className={status}>{status}</b>
        </p>
      ))}
      {notes.map((note, index) => (
        <p key={index} className="note">
          {note}
        </p>
      ))}
    </>
  );
}
