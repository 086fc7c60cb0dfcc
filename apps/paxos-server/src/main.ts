import { loadCluster } from '@synod/cluster';
import { runOptions, runServer } from '@synod/server';
import { ledgerFlags, tuneV8 } from '@synod/server/internal/tune-v8';
import { parseArguments, program } from './arguments.js';
import { startPaxosServer } from './start.js';

/** Runs the command until the server ends. Resolves to the exit code; a failure is one line on stderr. */
export function main(argv: readonly string[]): Promise<number> {
  return runServer(program, async () => {
    const flags = parseArguments(argv);
    if (!flags) return undefined;
    tuneV8(ledgerFlags);
    const { config, id, queueRounds, commitIntervalMs, replacement, snapshotEntries } = flags;
    const own = { id, queueRounds, commitIntervalMs, replacement, snapshotEntries };
    return startPaxosServer({ ...runOptions(flags), cluster: await loadCluster(config), ...own });
  });
}
