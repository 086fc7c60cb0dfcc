import { allCommand } from './all-command.js';
import type { Command } from './command.js';
import { numberedCommands } from './numbered-commands.js';
import { outageCommands } from './outage-commands.js';
import { tokenCommands } from './token-commands.js';

/** All menu commands, in the order of the menu. Every front end uses this table. */
export const commands: readonly Command[] = [...numberedCommands, ...outageCommands, allCommand, ...tokenCommands];
