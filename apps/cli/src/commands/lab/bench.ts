import type { Command } from 'commander';
import type { BenchReport } from '@synod/lab/internal/bench';
import type { BenchSystem } from '@synod/lab/internal/bench-plan';
import { exitCodes, type ExitCode } from '../../exit-codes.js';
import { untilSignal } from '../../signals.js';
import { writeErr, writeFound } from '../write-out.js';
import { planOf, withBenchOptions, type BenchChoices } from './bench-options.js';

/** `synod bench`: measures a cluster of real processes, and verifies that it kept all acknowledged writes. */
export function addBench(program: Command, end: (code: ExitCode) => void): void {
  withBenchOptions(program.command('bench'))
    .description('benchmark a real cluster and verify that no acknowledged write was lost')
    .action(async (system: BenchSystem, choices: BenchChoices) => end(await bench(system, choices)));
}

async function bench(system: BenchSystem, choices: BenchChoices): Promise<ExitCode> {
  const plan = planOf(system, choices);
  // Loaded on demand, because no other command needs it.
  const { runBench } = await import('@synod/lab/internal/bench');
  const { renderReport } = await import('@synod/lab/internal/bench');
  const command = ['synod', ...process.argv.slice(2)].join(' ');
  const logProgress = (line: string) => writeErr(`${line}\n`);
  const report = await runBench({ plan, command, interrupted: untilSignal(), logProgress });
  await writeFound<BenchReport>(report, { json: choices.json, render: renderReport });
  return report.verified.lost.length === 0 ? exitCodes.done : exitCodes.failed;
}
