import type { Command } from 'commander';
import type { RegisterValue } from '@synod/client';
import { SynodError, systemClock } from '@synod/kernel';
import { renderValue, valueAnswer } from './register-answers.js';
import type { ExitCode } from '../../exit-codes.js';
import { untilInterrupted } from '../../signals.js';
import { writeFound } from '../write-out.js';
import { countOf } from '../arguments.js';
import { request } from '../request.js';
import { reach } from '../target.js';
import { targetIn, withTarget, type TargetChoices } from '../target-options.js';

interface WatchChoices extends TargetChoices {
  readonly count: number | undefined;
}

/** `synod watch KEY`: prints one line for each new value of a register. */
export function addWatch(program: Command, end: (code: ExitCode) => void): void {
  const toWatch = program
    .command('watch')
    .description('print the value of a register and each newer value until Ctrl-C')
    .argument('<key>', 'register key')
    .option('--count <n>', 'exit after this many values', countOf('values'));
  withTarget(toWatch)
    .addHelpText('after', '\n--timeout applies only to the first value.')
    .action((key: string, choices: WatchChoices) =>
      request(() => untilInterrupted((interrupted) => watch(key, choices, interrupted)), { json: choices.json, end }),
    );
}

async function watch(key: string, { count, json, ...choices }: WatchChoices, interrupted: AbortSignal): Promise<void> {
  const target = await targetIn({ json, ...choices });
  const late = new AbortController();
  const cancelTimer = systemClock.at(systemClock.now() + target.timeoutMs, () => late.abort());
  const signal = AbortSignal.any([interrupted, late.signal]);
  const print = async (values: AsyncIterable<RegisterValue>): Promise<void> => {
    let printed = 0;
    for await (const value of values) {
      cancelTimer();
      await writeFound(valueAnswer(key, value), { json, render: renderValue });
      if (++printed === count) return;
    }
    if (interrupted.aborted) return;
    if (late.signal.aborted) throw new SynodError('deadline', `no value received within ${target.timeoutMs / 1000} s`);
    throw new SynodError('unavailable', 'the server closed the watch');
  };
  try {
    await reach(target, {
      server: ({ registers }) => print(registers.watch(key, { signal })),
      cluster: async (client, options) => {
        const register = client.register(key);
        // A watch retries for ever without reporting why, so read first to surface errors.
        await register.read({ ...options, signal: interrupted });
        await print(register.watch({ signal }));
      },
    });
  } catch (error) {
    if (!interrupted.aborted) throw error;
  } finally {
    cancelTimer();
  }
}
