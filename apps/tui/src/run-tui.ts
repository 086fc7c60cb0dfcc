import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Commands } from './commands.js';
import type { Feed } from './feed.js';
import { appendHistory, readHistory } from './input/history-file.js';
import { Session } from './session.js';
import { runDisplay, type TerminalOptions } from './terminal.js';

export interface TuiOptions extends TerminalOptions {
  readonly feed: Feed;
  readonly commands: Commands;
  /** Where commands are remembered between runs; undefined: they are not. */
  readonly historyFile?: string;
  /** Where exported pictures go. Default: the current directory. */
  readonly directory?: string;
}

/**
 * Shows the terminal UI until the user quits or the signal aborts. Restores the screen however the process ends, except
 * by SIGKILL. Rejects with `SynodError` `invalid_argument` if there is no terminal.
 */
export async function runTui(options: TuiOptions): Promise<void> {
  const { historyFile } = options;
  await runDisplay(options, (size, leave, suspend) => {
    return new Session(
      {
        feed: options.feed,
        commands: options.commands,
        save: (name, text) => save(join(options.directory ?? process.cwd(), name), text),
        remember: (line) => {
          if (historyFile !== undefined) appendHistory(historyFile, line);
        },
        leave,
        suspend,
      },
      size,
      historyFile === undefined ? [] : readHistory(historyFile),
    );
  });
}

async function save(path: string, text: string): Promise<string> {
  await writeFile(path, text, { flag: 'wx' });
  return path;
}
