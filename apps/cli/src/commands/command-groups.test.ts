import { expect, test } from '@jest/globals';
import { Command, Help } from 'commander';
import { commandGroups } from './command-groups.js';
import { addTlsFlags } from './tls-flags.js';

test.each(commandGroups.map((group) => [group.commands.map(({ name }) => name).join(', '), group] as const))(
  '%s: the module adds the commands that the help lists, and no others',
  async (_, { load, commands }) => {
    const program = new Command();
    (await load())(program, () => {});
    addTlsFlags(program);
    const added = program.commands.map((command) => [new Help().subcommandTerm(command), command.description()]);
    expect(added).toEqual(commands.map(({ name, usage, description }) => [`${name} ${usage}`.trim(), description]));
  },
);
