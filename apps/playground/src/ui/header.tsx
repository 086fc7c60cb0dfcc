import { useState, type ReactNode } from 'react';
import { exercises } from '../exercises/exercises.js';
import { course, lessons, placeOf } from '../lessons/lessons.js';
import { ruleNames, serverCounts, systemNames, type RuleName, type Setup, type SystemName } from '../run/script.js';
import { Button, Icon, Segments, Select } from './controls.js';
import { HelpDialog, ShareDialog } from './dialogs.js';
import { RulesDialog } from './rules.js';
import type { ViewProps } from './view.js';

const systemTitles: Readonly<Record<SystemName, string>> = {
  bank: 'Bank',
  tokens: 'Tokens',
  'multi-paxos': 'Multi-Paxos',
};

/** The choice that stands for a run outside the lessons. */
const noLesson = 0;
/** A lesson is chosen by its number, and an exercise by its rule. */
const lessonChoices = [...course, ...ruleNames, noLesson];

function titleOf(choice: number | RuleName): string {
  if (typeof choice === 'string') return `Exercise: ${exercises[choice].title}`;
  return choice === noLesson ? 'Your own run' : `${placeOf(choice)}. ${lessons[choice - 1]!.title}`;
}

/** Chooses what runs. */
export function Header({ view }: ViewProps): ReactNode {
  const { player, run, lesson, exercise } = view;
  const { setup } = run;
  const [dialog, setDialog] = useState<'rules' | 'share' | 'help'>();
  const close = (): void => setDialog(undefined);
  const begin = (changes: Partial<Setup>): Promise<void> => player.openSetup({ ...setup, ...changes });
  const chooseSystem = (system: SystemName): void => {
    const isChosenAlready = system === setup.system && !lesson.moments;
    if (!isChosenAlready) void begin({ system, file: undefined, rulesOff: undefined });
  };
  const chooseLesson = (choice: number | RuleName): Promise<void> => {
    if (typeof choice === 'string') return player.openExercise(choice);
    return choice === noLesson ? begin({}) : player.openLesson(choice);
  };
  return (
    <header className="top">
      <h1>
        Synod <span>playground</span>
      </h1>
      <Select
        label="Lesson"
        options={lessonChoices}
        value={lesson.moments ? lesson.number : (exercise ?? noLesson)}
        show={titleOf}
        onChange={chooseLesson}
      />
      <Segments
        label="System"
        options={systemNames}
        value={setup.system}
        show={(system) => systemTitles[system]}
        onChange={chooseSystem}
      />
      <Select
        label="Number of servers"
        options={serverCounts}
        value={setup.servers}
        show={(count) => `${count} servers`}
        onChange={(servers) => begin({ servers })}
      />
      <span className="spacer" />
      <Button onPress={() => setDialog('rules')}>Rules</Button>
      <Button onPress={() => setDialog('share')}>Share</Button>
      <Button onPress={() => setDialog('help')}>Help</Button>
      <Button label="Light or dark" onPress={toggleTheme}>
        <Icon name="theme" />
      </Button>
      {dialog === 'rules' && <RulesDialog view={view} onClose={close} />}
      {dialog === 'share' && <ShareDialog player={player} onClose={close} />}
      {dialog === 'help' && <HelpDialog onClose={close} />}
    </header>
  );
}

function toggleTheme(): void {
  const { style } = document.documentElement;
  const isDark =
    style.colorScheme === '' ? matchMedia('(prefers-color-scheme: dark)').matches : style.colorScheme === 'dark';
  style.colorScheme = isDark ? 'light' : 'dark';
}
