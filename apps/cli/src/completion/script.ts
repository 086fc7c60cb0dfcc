import type { Command } from 'commander';
import { bashScript } from './bash.js';
import { listAllCommands, type ListedCommand } from './command-tree.js';
import { fishScript } from './fish.js';
import { zshScript } from './zsh.js';

export type Shell = 'bash' | 'zsh' | 'fish';

const writers: Readonly<Record<Shell, (commands: readonly ListedCommand[]) => string[]>> = {
  bash: bashScript,
  zsh: zshScript,
  fish: fishScript,
};

/** Builds the script of `synod completion`. It holds all commands and flags, so that pressing Tab does not start Node. */
export async function completionScript(program: Command, shell: Shell): Promise<string> {
  const commands = await listAllCommands(program);
  const lines = writers[shell](commands);
  return `${lines.join('\n')}\n`;
}
