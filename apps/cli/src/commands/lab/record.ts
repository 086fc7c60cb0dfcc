import { randomInt } from 'node:crypto';
import type { Command } from 'commander';
import { emptied, openWritable } from '@synod/server/writable';
import { record, summarise, type FaultEvent, type RecordingSummary } from '@synod/lab';
import { decide, loadHistory, renderJudgement, type Judgement } from '@synod/lab/internal/check';
import { foundCluster, ownCluster, renderSummary, showEvent, type RecordedCluster } from '@synod/lab/internal/record';
import { exitCodeOfJudgement, exitCodes, type ExitCode } from '../../exit-codes.js';
import { isStandardOutput, withOutputFile } from '../../files/output-file.js';
import { untilSignal } from '../../signals.js';
import { writeErr, writeFound } from '../write-out.js';
import { withRecordOptions, type RecordChoices } from './record-options.js';

/** `synod record`: records a history of register operations, optionally under faults, and checks it. */
export function addRecord(program: Command, end: (code: ExitCode) => void): void {
  withRecordOptions(program.command('record'))
    .description('record a history of register operations, optionally under faults, and check it for linearizability')
    .action(async (choices: RecordChoices) => end(await recordAndCheck(choices)));
}

async function recordAndCheck(choices: RecordChoices): Promise<ExitCode> {
  const { history, check, json, seed = randomInt(2 ** 32) } = choices;
  const { faults, operations } = await withOutputFile(history, async (file) => ({
    faults: await recordTo(file, seed, choices),
    operations: await loadHistory(file),
  }));
  const summary = summarise(operations.unpack(), faults);
  const judgement = check ? decide(history, operations) : undefined;
  await writeFound(
    { seed, ...summary, judgement },
    { json, render: renderRecording, toStderr: isStandardOutput(history) },
  );
  return judgement ? exitCodeOfJudgement(judgement) : exitCodes.done;
}

function renderRecording({ judgement, ...summary }: RecordingSummary & { readonly judgement?: Judgement }): string[] {
  return [...renderSummary(summary), ...(judgement ? renderJudgement(judgement) : [])];
}

/**
 * Records a history to `path`. The file is opened before any server starts, but is truncated only when recording
 * begins.
 */
async function recordTo(path: string, seed: number, choices: RecordChoices): Promise<readonly FaultEvent[]> {
  const interrupted = untilSignal();
  const file = await openWritable('--history', path);
  try {
    const cluster = await clusterFor(choices, seed, interrupted);
    // Not AbortSignal.timeout, which can be garbage collected while only a derived signal refers to it.
    const stop = new AbortController();
    const timer = setTimeout(() => stop.abort(), choices.seconds * 1000);
    try {
      const output = (await emptied(file)).createWriteStream();
      const { clients, readShare, rate: perSecond, faults: classes } = choices;
      logProgress(`${cluster.name}, ${clients} clients, ${cluster.keys.length} keys, seed ${seed}`);
      const { breakable } = cluster;
      const nemesis =
        breakable && classes.length > 0
          ? { ...breakable, classes, log: (event: FaultEvent) => logProgress(showEvent(event)) }
          : undefined;
      const work = record({ ...cluster, clients, readShare, perSecond, seed, signal: stop.signal, output, nemesis });
      return await Promise.race([interrupted, cluster.failed, work]);
    } finally {
      clearTimeout(timer);
      stop.abort();
      await cluster.close();
    }
  } finally {
    await file.close();
  }
}

function clusterFor(choices: RecordChoices, seed: number, interrupted: Promise<never>): Promise<RecordedCluster> {
  const { connect, servers, clients, keys } = choices;
  if (connect) return foundCluster({ addresses: connect, clients, keys });
  logProgress(`starting ${servers} servers …`);
  return ownCluster({ servers, clients, keys, seed, interrupted });
}

/** Logs progress to stderr, because stdout is for the result. */
function logProgress(line: string): void {
  writeErr(`${line}\n`);
}
