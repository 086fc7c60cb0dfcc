import { expect, test } from '@jest/globals';
import { Command } from 'commander';
import { commandGroups } from './command-groups.js';

test.each(commandGroups.map(({ names, load }) => [names.join(', '), names, load] as const))(
  '%s: the module adds these commands and no others, so that each is found by its name',
  async (_, names, load) => {
    const program = new Command();
    (await load())(program, () => {});
    expect(program.commands.map((command) => command.name())).toEqual(names);
  },
);
