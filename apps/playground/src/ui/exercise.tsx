// These components show an exercise: its goal with the verdict, and its hints.
import { useState, type ReactNode } from 'react';
import { exercises } from '../exercises/exercises.js';
import { judge } from '../exercises/judge.js';
import type { RuleName } from '../run/script.js';
import { Button, Eyebrow } from './controls.js';
import { LessonLink } from './rules.js';
import { Explained } from './term.js';
import type { ViewProps } from './view.js';

type ExerciseProps = ViewProps & { readonly rule: RuleName };

const bankPrimer = 'Only a transfer that its sender cannot afford starts a round.';
const tokenPrimer = 'The value of the token is its name.';
const instructions =
  'Use requests and faults, but not “Lying disk”. Time waits until you play, or step forwards with the button right of Play. To undo an action, step back to before it and act again.';

export function Goal({ view, rule }: ExerciseProps): ReactNode {
  const { kind, text } = judge(rule, view.run);
  return (
    <p className={`panel goal ${kind}`} role="status">
      <b>Goal:</b> {exercises[rule].goal} <b className="verdict">{text}</b>
      {kind === 'reached' && ' Hand in the link from Share.'}
    </p>
  );
}

export function ExerciseGuide({ view, rule }: ExerciseProps): ReactNode {
  const { title, hints } = exercises[rule];
  const texts = [
    `${rule === 'write-back' ? tokenPrimer : bankPrimer} ${instructions}`,
    ...hints,
    'The lesson on this rule plays a solution, first with the rule and then without it.',
  ];
  const [shown, show] = useState(0);
  const last = texts.length - 1;
  return (
    <section className="panel guide whole exercise" aria-label="Guide">
      <Eyebrow kind="exercise" name={rule}>
        {shown === 0 ? 'Exercise' : `Exercise, hint ${shown} of ${last}`}
      </Eyebrow>
      <div className="moment" aria-live="polite">
        <h2>{title}</h2>
        <Explained key={shown} text={texts[shown]!} />
        {shown === last && <LessonLink view={view} rule={rule} />}
      </div>
      <footer>
        <Button onPress={() => view.player.openExercise(rule)}>Start again</Button>
        <Button isInactive={shown === 0} onPress={() => show(shown - 1)}>
          Previous
        </Button>
        <Button isPrimary isInactive={shown === last} onPress={() => show(shown + 1)}>
          {shown === 0 ? 'Hint' : 'Next hint'}
        </Button>
      </footer>
    </section>
  );
}
