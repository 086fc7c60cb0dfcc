import { setTimeout as sleep } from 'node:timers/promises';
import { SynodError } from '@synod/kernel';
import { runReplicaTui, type ReplicaOverview, type ReplicaUpdate } from '@synod/tui';
import type { FoundCluster } from '../../cluster/remote-cluster/find-clusters.js';
import { RemoteReplicas } from '../../cluster/remote-cluster/remote-replicas.js';
import { renderChanges, renderMembers } from '../../commands/operate/member-answers.js';
import { writeOut } from '../../commands/write-out.js';
import { notifyLauncher } from '../launch/launched.js';

/** Between two polls. */
const pollMs = 250;
/** A server that takes longer to report its status counts as not responding. */
const statusMs = 2_000;

interface ShowOptions {
  readonly hasTerminal: boolean;
  /** Ends the display when it rejects. */
  readonly interrupted: Promise<never>;
}

/** Shows a cluster of replicas until the user quits. Without a terminal, prints its members and then every change. */
export async function showReplicas(found: FoundCluster, { hasTerminal, interrupted }: ShowOptions): Promise<void> {
  const replicas = new RemoteReplicas(found);
  const ended = new AbortController();
  interrupted.catch(() => ended.abort());
  try {
    const { overview } = await Promise.race([interrupted, replicas.inspect(statusMs)]);
    const updates = poll(replicas, overview, ended.signal);
    if (hasTerminal) notifyLauncher({ hasScreen: true });
    const shown = hasTerminal ? runReplicaTui({ overview, updates, signal: ended.signal }) : print(overview, updates);
    await Promise.race([interrupted, shown]);
  } catch (error) {
    // Without a terminal, a signal is the normal way to quit.
    if (hasTerminal || !(error instanceof SynodError) || error.code !== 'cancelled') throw error;
  } finally {
    ended.abort();
    replicas.close();
    if (hasTerminal) {
      notifyLauncher({ hasScreen: false });
      process.stdin.destroy();
    }
  }
}

async function* poll(
  replicas: RemoteReplicas,
  before: ReplicaOverview,
  signal: AbortSignal,
): AsyncGenerator<ReplicaUpdate> {
  for (;;) {
    await sleep(pollMs, undefined, { signal }).catch(() => {});
    const { overview } = await replicas.inspect(statusMs);
    if (signal.aborted) return;
    yield { overview, changes: renderChanges(before, overview) };
    before = overview;
  }
}

async function print(overview: ReplicaOverview, updates: AsyncIterable<ReplicaUpdate>): Promise<void> {
  await writeOut(`${renderMembers(overview).join('\n')}\n`);
  for await (const { changes } of updates) {
    for (const change of changes) await writeOut(`${new Date().toISOString()} ${change}\n`);
  }
}
