// `synod cluster repair`
import { escapeLine } from '@synod/kernel';
import { counted } from '@synod/kernel/internal/narrator';
import { table } from '@synod/lab/internal/text';
import { Repair, type RepairReport } from '@synod/transport/internal/repair-registers';
import { refuseOtherSystems } from '../../cluster/other-systems.js';
import { findClusters, onlyCluster } from '../../cluster/remote-cluster/find-clusters.js';
import { layoutOf } from '../../cluster/remote-cluster/register-layout.js';
import { namedIn, type ClusterChoices } from '../target-options.js';
import { writeErr, writeFound } from '../write-out.js';

export interface RepairChoices extends ClusterChoices {
  readonly check: boolean;
  /** Seconds on the command line, milliseconds here. */
  readonly timeout: number;
  readonly json: boolean;
}

const progressMs = 2_000;
/** One server is enough to find the cluster, so a frozen one gets less time here than later. */
const findMs = 3_000;

/** Prints the progress and the result, and returns the latter. */
export async function repairCluster(choices: RepairChoices, signal: AbortSignal): Promise<RepairReport> {
  const { check: isCheck, timeout: timeoutMs, json } = choices;
  const found = onlyCluster(await findClusters(await namedIn(choices, 'cluster repair'), findMs));
  if (!found.hasRegisters) await refuseOtherSystems(found.reachedAt, 'repair');
  const layout = await layoutOf(found, timeoutMs);
  const repair = new Repair({ cluster: found.id, layout, isCheck, timeoutMs, signal });
  const timer = json ? undefined : showProgress(repair);
  const report = await repair.run().finally(() => clearInterval(timer));
  await writeFound(
    { cluster: found.id, check: isCheck, ...report },
    { json, render: () => render(repair, report, isCheck) },
  );
  return report;
}

function showProgress(repair: Repair): NodeJS.Timeout {
  let previous = '';
  const show = (): void => {
    const { step, done, total } = repair.progress;
    const line = total === undefined ? `${step}: ${counted(done, 'key')} so far` : `${step}: ${done} of ${total} keys`;
    const isWaiting = line === previous && repair.awaited.length > 0;
    previous = line;
    writeErr(isWaiting ? `${line}; waiting for ${repair.awaited.join(', ')}\n` : `${line}\n`);
  };
  show();
  return setInterval(show, progressMs);
}

function render(repair: Repair, report: RepairReport, isCheck: boolean): string[] {
  const rows = report.servers.map(({ id, stale, repaired, problem }) => {
    const isUnknown = problem !== undefined && stale === 0;
    return [id, isUnknown ? '?' : String(stale), String(repaired)];
  });
  const problems = report.servers.flatMap(({ id, problem }) => {
    if (problem === undefined) return [];
    const failure = repair.hasAnswered(id) ? `${id} answers, but could not take part` : `could not reach ${id}`;
    return escapeLine(`${failure}: ${problem}`);
  });
  return [...table(['server', 'stale', 'repaired'], rows, [1, 2]), ...problems, verdictOf(report, isCheck)];
}

function verdictOf({ keys, isUpToDate, servers }: RepairReport, isCheck: boolean): string {
  const compared = `compared ${counted(keys, 'key')}`;
  if (isUpToDate) return `${compared}: every copy is up to date`;
  const behind = servers.reduce((sum, { stale, repaired }) => sum + stale - repaired, 0);
  const again = 'run it again when `synod status` exits with 0';
  if (behind === 0) return `${compared}, but not on all servers; ${again}`;
  const copies = counted(behind, 'copy is', 'copies are');
  return `${compared}: ${copies} behind; ${isCheck ? 'to repair, leave out --check' : again}`;
}
