import { execFile } from 'node:child_process';
import { rm } from 'node:fs/promises';
import { availableParallelism } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { SynodError } from '@synod/kernel';
import { ensureWritable } from '@synod/server/writable';
import { makeTemporaryDirectory } from '@synod/storage/internal/temporary-directory';
import { benchReport, type BenchReport, type Stretch } from './bench-report.js';
import type { LoadResult } from './load.js';
import { isInMemory, machineFacts } from './machine-facts.js';
import type { BenchPlan } from './plan.js';
import { usageOf } from './process-usage.js';
import { kvStage } from './stages/kv-stage.js';
import { ledgerStage } from './stages/ledger-stage.js';
import { memberStage } from './stages/member-stage.js';
import { registerStage } from './stages/register-stage.js';
import { singleStage } from './stages/single-stage.js';
import type { Stage, BenchProcess } from './stages/stage.js';
import { syncRate } from './sync-rate.js';

/** How long the raw disk is measured, before and after the run. */
const diskSeconds = 0.25;

export interface BenchRun {
  readonly plan: BenchPlan;
  /** The command line, for the report. */
  readonly command: string;
  /** Aborts the run when it rejects. */
  readonly interrupted: Promise<never>;
  /** Receives progress messages. */
  readonly logProgress: (line: string) => void;
}

/** Starts processes, measures them, ends them and removes their data. Rejects with `SynodError`. */
export async function runBench(run: BenchRun): Promise<BenchReport> {
  const { plan } = run;
  if (plan.data !== undefined) await ensureWritable('--data', plan.data);
  const directory = makeTemporaryDirectory('synod-bench-', plan.data);
  try {
    return await runIn(directory, run);
  } finally {
    await rm(directory, { recursive: true, force: true, maxRetries: 5 });
  }
}

async function runIn(directory: string, run: BenchRun): Promise<BenchReport> {
  const { plan, command, interrupted, logProgress } = run;
  const hasDisk = plan.connect === undefined && plan.system !== 'transport';
  const syncsBefore = hasDisk ? await syncRate(directory, diskSeconds) : 0;
  logProgress('starting …');
  return onStage(plan, directory, interrupted, async (stage) => {
    const stretch = await measure(stage, plan, logProgress);
    logProgress('verifying acknowledged writes …');
    const verification = await stage.verify();
    const disk = hasDisk
      ? {
          inMemory: await isInMemory(directory),
          syncsPerSecond: (syncsBefore + (await syncRate(directory, diskSeconds))) / 2,
        }
      : undefined;
    return benchReport({ ...stretch, verification, plan, disk, machine: machineFacts(), command, date: new Date() });
  });
}

/** Starts the processes of a plan. Stops them when `use` settles, a server exits or `interrupted` rejects. */
export async function onStage<T>(
  plan: BenchPlan,
  directory: string,
  interrupted: Promise<never>,
  use: (stage: Stage) => Promise<T>,
): Promise<T> {
  const opening = openStage(plan, directory);
  const stage = await Promise.race([interrupted, opening]).catch(async (error: unknown) => {
    await opening.then((opened) => opened.close()).catch(() => {});
    throw error;
  });
  try {
    if (plan.pin) await keepToCores(stage.processes);
    return await Promise.race([interrupted, stage.failed, use(stage)]);
  } finally {
    await stage.close();
  }
}

/** Runs the warm-up and one measured period. The stage is idle afterwards, and can be measured again. */
export async function measure(
  stage: Stage,
  plan: BenchPlan,
  logProgress: (line: string) => void = () => {},
): Promise<Stretch> {
  const { drivers } = stage;
  const usages = () => new Map(stage.processes.map(({ name, pid }) => [name, usageOf(pid)]));
  logProgress(`warming up for ${plan.warmUpSeconds} s …`);
  const load = {
    inFlight: Math.max(1, Math.round(plan.inFlight / drivers.length)),
    rate: plan.rate && plan.rate / drivers.length,
  };
  await Promise.all(drivers.map((driver) => driver.order({ do: 'load', load })));
  await sleep(plan.warmUpSeconds * 1000);
  logProgress(`measuring for ${plan.seconds} s …`);
  const countersBefore = await stage.counters();
  const before = usages();
  await Promise.all(drivers.map((driver) => driver.order({ do: 'measure' })));
  await Promise.all([sleep(plan.seconds * 1000), ...drivers.map((driver) => driver.order({ do: 'await-sample' }))]);
  const stopping = drivers.map((driver) => driver.order({ do: 'stop' }, 'result'));
  const after = usages();
  const countersAfter = await stage.counters();
  const results: LoadResult[] = (await Promise.all(stopping)).map(({ result }) => result);
  const processes = stage.processes.map((one) => ({
    ...one,
    before: before.get(one.name),
    after: after.get(one.name),
  }));
  const counters = Object.fromEntries(
    Object.entries(countersAfter).map(([name, count]) => [name, count - (countersBefore[name] ?? 0)]),
  );
  return { results, processes, counters };
}

/**
 * Pins each process and its threads to one core, round robin, servers first. Otherwise the kernel keeps moving
 * processes that wake each other over loopback onto one core, while another idles. Rejects with `SynodError` `config`
 * if pinning fails.
 */
async function keepToCores(processes: readonly BenchProcess[]): Promise<void> {
  const servers = processes.filter(({ role }) => role !== 'client');
  const clients = processes.filter(({ role }) => role === 'client');
  const cores = availableParallelism();
  for (const [i, { pid }] of [...servers, ...clients].entries()) {
    const args = ['--all-tasks', '--cpu-list', '--pid', String(i % cores), String(pid)];
    await promisify(execFile)('taskset', args).catch((cause: Error) => {
      throw new SynodError('config', `--pin requires taskset (util-linux): ${cause.message.trim()}`, { cause });
    });
  }
}

/** Starts the system under test and its clients. Rejects with `SynodError`, leaving files but no processes. */
function openStage(plan: BenchPlan, directory: string): Promise<Stage> {
  switch (plan.system) {
    case 'register':
      return plan.embedded ? singleStage(plan, directory) : registerStage(plan, directory);
    case 'ledger':
      return ledgerStage(plan, directory);
    case 'kv':
      return kvStage(plan, directory);
    case 'replica':
    case 'paxos':
    case 'transport':
      return memberStage(plan, directory);
    case 'storage':
      return singleStage(plan, directory);
  }
}
