// The one course of a torture run: start the servers, load them under faults, judge, and keep the evidence of a failure.
import { open, type FileHandle } from 'node:fs/promises';
import { join } from 'node:path';
import { SynodError } from '@synod/kernel';
import type { CheckOptions, History } from '@synod/linearizability';
import { openWritable } from '@synod/server/writable';
import { decide, loadHistory } from '../check/judge.js';
import type { FaultyServers } from '../nemesis/faulty-servers.js';
import { countFaults, summarise } from '../record/summary.js';
import { reportOf, type Findings, type TortureOptions, type TortureReport } from './report.js';
import { TortureRun } from './torture-run.js';

/** A system that can be tortured. */
export interface TortureSystem<S extends Servers = Servers> {
  readonly name: TortureReport['system'];
  /** What records the clients' view. It is also the name of the flag that says where. */
  readonly output: keyof typeof outputs;
  /** A long run must kill a server at each of these. */
  readonly failpoints: readonly string[];
  /** Rejects with `SynodError`, and then leaves nothing. */
  start(run: TortureRun): Promise<S>;
  /** Sets the clients and the faults up. */
  prepare(servers: S, run: TortureRun, output: Output): Promise<Trial>;
}

/** Servers in a temporary folder. */
export interface Servers {
  readonly directory: string;
  stop(): Promise<void>;
  /** Also removes the folder. */
  close(): Promise<void>;
}

export interface Output {
  readonly path: string;
  readonly file: FileHandle;
}

export interface Trial {
  readonly faulty: FaultyServers;
  /** Runs the clients under faults. Resolves when all is healed and at rest. */
  work(): Promise<void>;
  /** Ends what is left of the work, also after a failure. */
  close?(): Promise<void>;
  judge(): Promise<SystemFindings>;
}

export type SystemFindings = Omit<Findings, 'system' | 'seed' | 'servers' | 'faults' | 'failpoints'>;

const outputs = {
  history: { name: 'history.jsonl', check: 'synod check' },
  dump: { name: 'dump.json', check: 'synod check --ledger' },
};

/** Tortures a system. The servers' data is removed, unless something is wrong. Rejects with `SynodError`. */
export async function torture(system: TortureSystem, options: TortureOptions): Promise<TortureReport> {
  const { name, check } = outputs[system.output];
  const wanted = options.output === undefined ? undefined : await openWritable(`--${system.output}`, options.output);
  const run = new TortureRun(options, system.failpoints);
  const servers = await system.start(run);
  const { directory } = servers;
  const path = options.output ?? join(directory, name);
  const file = wanted ?? (await open(path, 'w'));
  let keepsData = false;
  try {
    const report = await carryOut(system, run, await system.prepare(servers, run, { path, file }));
    keepsData = report.verdict === 'violated' || report.verdict === 'unknown';
    return keepsData ? { ...report, kept: { directory, again: `${check} ${path}` } } : report;
  } catch (error) {
    keepsData = !(error instanceof SynodError) || error.code !== 'cancelled';
    if (!keepsData || !(error instanceof SynodError)) throw error;
    throw new SynodError(error.code, `${error.message}. Its data is in ${directory}`, { cause: error });
  } finally {
    await (keepsData ? servers.stop() : servers.close());
    // A stream that still writes a history closes the file itself.
    if (system.output === 'dump') await file.close();
  }
}

async function carryOut(system: TortureSystem, run: TortureRun, trial: Trial): Promise<TortureReport> {
  const { seed, servers, seconds, classes, interrupted } = run.options;
  const { faulty } = trial;
  faulty.failpoints.onCaught = run.onKilled;
  try {
    await Promise.race([interrupted, faulty.failed, trial.work()]);
  } finally {
    run.end();
    faulty.failpoints.close();
    await trial.close?.();
  }
  const findings = await Promise.race([interrupted, trial.judge()]);
  const injected = { faults: countFaults(run.faults), failpoints: run.kills };
  const missing = [...run.missingClasses(classes), ...(findings.missing ?? [])];
  return reportOf({ system: system.name, seed, servers, ...findings, ...injected, missing }, seconds);
}

/** Reads a recorded history, and decides whether it is linearizable. */
export async function judgeHistory(
  path: string,
  limits: (length: number) => CheckOptions = () => ({}),
): Promise<{ history: History; findings: Omit<SystemFindings, 'problems'> }> {
  const packed = await loadHistory(path);
  const history = packed.unpack();
  const { operations, milliseconds, longestGapMs } = summarise(history, []);
  const perSecond = Math.round((1000 * operations.ok) / Math.max(milliseconds, 1));
  const judgement = decide(path, packed, limits(packed.length));
  return { history, findings: { operations, milliseconds, longestGapMs, perSecond, judgement } };
}
