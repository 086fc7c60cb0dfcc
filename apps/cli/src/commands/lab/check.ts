import type { Value } from '@synod/linearizability';
import { InvalidArgumentError, type Command } from 'commander';
import { judge, renderJudgement } from '@synod/lab/internal/check';
import { exitCodeOfJudgement, exitCodes, type ExitCode } from '../../exit-codes.js';
import { writeFound } from '../write-out.js';
import { wholeNumber } from '../arguments.js';

interface CheckChoices {
  /** The files are ledger dumps, not histories. */
  readonly ledger: boolean;
  readonly json: boolean;
  readonly maxSteps: number | undefined;
  readonly initial: { readonly initial: Value } | undefined;
  readonly casMismatch: boolean;
}

/**
 * `synod check HISTORY…`: checks register histories for linearizability and tag order, or audits ledger dumps with
 * `--ledger`.
 */
export function addCheck(program: Command, end: (code: ExitCode) => void): void {
  program
    .command('check')
    .description('check recorded histories for linearizability and draw any violation, or audit ledger dumps')
    .argument('<history...>', 'history files (JSON lines, EDN or Jepsen logs); - reads from stdin')
    .option('--ledger', 'treat the files as ledger dumps, as written by run and torture', false)
    .option(
      '--max-steps <n>',
      'search limit for histories with repeated values, cas or append; beyond it the verdict is unknown',
      wholeNumber,
    )
    .option('--initial <json>', 'the value that every register starts with, such as 0', initialValue)
    .option('--cas-mismatch', 'assume that every failed cas found another value than it expected', false)
    .option('--json', 'print one JSON object per file', false)
    .action(async (histories: readonly string[], choices: CheckChoices) => end(await check(histories, choices)));
}

/** Returns an object, because Commander would replace `null`. */
function initialValue(text: string): CheckChoices['initial'] {
  try {
    const initial: unknown = JSON.parse(text);
    if (initial === null || typeof initial !== 'object') return { initial: initial as Value };
  } catch {
    // Refused below.
  }
  throw new InvalidArgumentError('expected null, true, false, a number or text in double quotes');
}

/** Prints each verdict as soon as it is known, so that an unreadable file does not lose the earlier ones. */
async function check(files: readonly string[], choices: CheckChoices): Promise<ExitCode> {
  let worst: ExitCode = exitCodes.done;
  for (const file of files) {
    const code = choices.ledger ? await checkDump(file, choices) : await checkHistory(file, choices);
    if (worst !== exitCodes.failed && code !== exitCodes.done) worst = code;
  }
  return worst;
}

async function checkHistory(
  history: string,
  { json, maxSteps, initial, casMismatch }: CheckChoices,
): Promise<ExitCode> {
  const judgement = await judge(history, {
    ...(maxSteps !== undefined && { maxSteps }),
    ...initial,
    failedCasIsMismatch: casMismatch,
  });
  await writeFound(judgement, { json, render: renderJudgement });
  return exitCodeOfJudgement(judgement);
}

async function checkDump(dump: string, { json }: CheckChoices): Promise<ExitCode> {
  // Loaded on demand, because the dump schema takes longer to load than most histories take to check.
  const { judgeDump, renderDumpJudgement } = await import('@synod/lab/internal/audit');
  const judgement = await judgeDump(dump);
  await writeFound(judgement, { json, render: renderDumpJudgement });
  return judgement.verdict === 'sound' ? exitCodes.done : exitCodes.failed;
}
