import { homedir } from 'node:os';
import { connect, type ServerAddress } from '@synod/client';
import { clusterFeed, mergeFeeds, runTui, type Feed } from '@synod/tui';
import { notifyLauncher } from '../launch/launched.js';
import type { Interpreter } from '../menu/interpreter.js';
import type { Screen } from '../screen.js';
import { historyPath } from './history-path.js';
import { withLearning } from './with-learning.js';
import { TerminalCommands } from './terminal-commands.js';

/**
 * A server that is unresponsive for this long is shown as silent. The player has its own connections, which give a busy
 * server more time.
 */
const lifeSignMs = 4000;

export interface ShownTerminal {
  readonly interpreter: Interpreter;
  /** The clusters to show. */
  readonly clusters: readonly { readonly id: string; readonly servers: readonly ServerAddress[] }[];
  /** The events that only this process knows. */
  readonly local: Feed;
  /** Only its output log is written while the terminal UI is open. */
  readonly screen: Screen;
  /** Closes the terminal UI when it rejects. */
  readonly interrupted: Promise<never>;
}

/** Shows the terminal UI until the user quits. */
export async function showTerminal(shown: ShownTerminal): Promise<void> {
  const { interpreter, clusters, local, screen, interrupted } = shown;
  const leave = new AbortController();
  interrupted.catch(() => leave.abort());
  const clients = clusters.map(({ id, servers }) => connect({ cluster: id, servers, lifeSignMs }));
  const shortId = (id: string) => interpreter.shortId(id);
  const feeds = clients.map((client) => clusterFeed(client, { shortId }));
  screen.progress('');
  notifyLauncher({ hasScreen: true });
  try {
    await runTui({
      feed: withLearning(mergeFeeds(local, ...feeds), interpreter),
      commands: new TerminalCommands(interpreter, screen),
      historyFile: historyPath(process.env, homedir()),
      signal: leave.signal,
    });
  } finally {
    notifyLauncher({ hasScreen: false });
    for (const client of clients) client.close();
  }
}
