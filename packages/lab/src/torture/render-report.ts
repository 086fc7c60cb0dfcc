import { renderJudgement } from '../check/render-judgement.js';
import { table } from '../text/table.js';
import { count, seconds, showFaults } from '../record/render-summary.js';
import { secondsForAllFailpoints, type KvCounts, type ReplicaCounts, type TortureReport } from './report.js';

/** What a torture found, as lines of text. */
export function renderReport(report: TortureReport): string[] {
  const { system, seed, servers, operations, milliseconds, perSecond, longestGapMs, faults, failpoints } = report;
  const total = Object.values(operations).reduce((sum, n) => sum + n, 0);
  const outcomes = Object.entries(operations).map(([outcome, n]) => `${count(n)} ${outcome}`);
  const hits = Object.entries(failpoints).map(([name, n]) => [name, count(n)]);
  return [
    `${system}, ${servers} servers, seed ${seed}: ${count(total)} operations in ${seconds(milliseconds)}`,
    `  outcomes: ${outcomes.join(', ')}`,
    `  completed: ${count(perSecond)} per second, longest gap: ${seconds(longestGapMs)}`,
    `  faults: ${showFaults(faults)}`,
    ...(report.layouts === undefined ? [] : [`  layout changes: ${count(report.layouts)}`]),
    ...(report.replica ? [renderCounts(report.replica, system)] : []),
    ...(report.kv ? renderKv(report.kv) : []),
    ...(hits.length > 0 ? table(['killed at failpoint', 'times'], hits, [1]) : []),
    ...renderVerdict(report),
  ];
}

function renderCounts(counts: ReplicaCounts, system: TortureReport['system']): string {
  return (
    `  leader changes: ${count(counts.leaderChanges)}, snapshots installed: ${count(counts.snapshotsInstalled)}, ` +
    `membership changes: ${count(counts.membershipChanges)}, orderly stops: ${count(counts.orderlyStops)}` +
    (system === 'replica' ? `, repeated ids: ${count(counts.repeats)}` : '')
  );
}

function renderKv(kv: KvCounts): string[] {
  return [
    `  compare-and-set: ${count(kv.swaps)} written, ${count(kv.mismatches)} found another value`,
    `  locks: ${count(kv.holds)} held, ${count(kv.locksLost)} lost; ` +
      `guarded writes: ${count(kv.increments)} accepted, ${count(kv.fenced)} refused`,
    `  revisions: ${count(kv.revisionsWatched)} watched, ${count(kv.revisionsMissed)} compacted before a watcher saw them`,
  ];
}

function renderVerdict({ never, missing = [], lost, judgement, problems, verdict, kept }: TortureReport): string[] {
  return [
    ...(never.length > 0 ? [`  never killed at: ${never.join(', ')}`] : []),
    ...(never.length > 0 && verdict === 'good'
      ? [`  (not a failure in runs shorter than ${secondsForAllFailpoints} s)`]
      : []),
    ...(missing.length > 0 ? [`  never happened: ${missing.join(', ')}`] : []),
    ...(lost && lost.servers.length > 0
      ? [`  disks lost: ${lost.servers.join(', ')}, and ${count(lost.transfers)} transfers stored only on them`]
      : []),
    ...(judgement ? renderJudgement(judgement) : []),
    ...problems.map((problem) => `  ${problem}`),
    `verdict: ${verdict}`,
    ...(kept ? [`the servers' data is in ${kept.directory}; to repeat the check: ${kept.again}`] : []),
  ];
}
