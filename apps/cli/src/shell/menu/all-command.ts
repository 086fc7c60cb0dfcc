import { command, type Command } from './command.js';
import type { Facts } from './facts.js';
import { runs } from './known-names.js';
import { numberedCommands } from './numbered-commands.js';
import type { Operator } from './operator.js';

/** `all` by itself: every numbered command that takes `all`, in the order of the menu. */
export const allCommand: Command = command({
  number: undefined,
  name: 'all',
  of: undefined,
  arguments: [],
  summary: 'commands 1 to 4 and 7 for every server',
  forecast: (operator) => {
    const names = included(operator).map(({ name }) => name);
    return `runs ${names.join(', ')} for every server`;
  },
  run: async (operator, _, options) => {
    const parts: { command: string; facts: Facts }[] = [];
    for (const row of included(operator)) {
      parts.push({ command: row.name, facts: await row.run(operator, ['all'], options) });
    }
    return { kind: 'all', parts };
  },
});

function included({ names }: Operator): readonly Command[] {
  return numberedCommands.filter((row) => row.arguments[0]?.all && runs(row.of, names));
}
