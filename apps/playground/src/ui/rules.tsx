// The switches of the rules, and what the page says while one is off.
import type { ReactNode } from 'react';
import { lessonOn, placeOf } from '../lessons/lessons.js';
import { rules, warningFor } from '../run/rules.js';
import { ruleNames, type RuleName, type Setup } from '../run/script.js';
import { Button, Dialog } from './controls.js';
import type { View, ViewProps } from './view.js';

const rarity = 'A run of your own rarely shows any harm, because that takes a few faults at just the right moments.';

export function RuleWarning({ view }: ViewProps): ReactNode {
  const warning = warningFor(view.run.setup);
  return (
    warning && (
      <p className="panel rule-warning" role="status">
        {warning}
      </p>
    )
  );
}

export function RulesDialog({ view, onClose }: ViewProps & { readonly onClose: () => void }): ReactNode {
  const { player, run } = view;
  const openExercise = (rule: RuleName): void => {
    onClose();
    void player.openExercise(rule);
  };
  return (
    <Dialog title="Switch a rule off" onClose={onClose}>
      <p>Each switch breaks one rule of a protocol, and begins a new run of the bank or the tokens. {rarity}</p>
      {ruleNames.map((rule) => (
        <div key={rule} className="row rule">
          <label className="switch">
            <input
              type="checkbox"
              checked={run.setup.rulesOff?.includes(rule) ?? false}
              onChange={() => void player.openSetup(toggled(run.setup, rule))}
            />
            {capitalised(rules[rule].breach)}
          </label>
          <LessonLink view={view} rule={rule} onOpen={onClose} />
          <Button hint="Cause the harm yourself." onPress={() => openExercise(rule)}>
            Exercise
          </Button>
        </div>
      ))}
    </Dialog>
  );
}

/** In a visitor's own run with a rule off, the guide says that harm is rare, and links to the rule's lesson. */
export function RuleGuide({ view }: ViewProps): ReactNode {
  return (
    <>
      <p className="text">{rarity} Each lesson plays those faults.</p>
      <div className="row">
        {view.run.setup.rulesOff?.map((rule) => (
          <LessonLink key={rule} view={view} rule={rule} />
        ))}
      </div>
    </>
  );
}

interface LessonLinkProps {
  readonly view: View;
  readonly rule: RuleName;
  readonly onOpen?: () => void;
}

export function LessonLink({ view, rule, onOpen }: LessonLinkProps): ReactNode {
  const number = lessonOn(rule);
  const open = (): void => {
    onOpen?.();
    void view.player.openLesson(number);
  };
  return (
    <Button hint={`What goes wrong if ${rules[rule].breach}.`} onPress={open}>
      Lesson {placeOf(number)}
    </Button>
  );
}

/** A rule of another system begins a run of that system. */
function toggled(setup: Setup, rule: RuleName): Setup {
  const { system } = rules[rule];
  const { servers, seed, rulesOff: before = [] } = setup;
  if (system !== setup.system) return { system, servers, seed, rulesOff: [rule] };
  const rulesOff = before.includes(rule) ? before.filter((other) => other !== rule) : [...before, rule];
  return { ...setup, rulesOff: rulesOff.length > 0 ? rulesOff : undefined };
}

function capitalised(clause: string): string {
  return clause.charAt(0).toUpperCase() + clause.slice(1);
}
