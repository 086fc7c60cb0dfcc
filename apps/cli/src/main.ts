import { readFileSync } from 'node:fs';
import { Command, CommanderError } from 'commander';
import { SynodError } from '@synod/kernel';
import { commandGroups } from './commands/command-groups.js';
import { exitCodeHelp, exitCodeOf, exitCodes, type ExitCode } from './exit-codes.js';
import { isFailure, printFailure, writeFailure } from './failure.js';
import { usualArguments } from './commands/one-dash.js';
import { addTlsFlags } from './commands/tls-flags.js';
import { writeErr, writeOut } from './commands/write-out.js';

/** Runs the `synod` command and returns its exit code. Expected errors go to stderr, without stack traces. */
export async function main(args: readonly string[]): Promise<ExitCode> {
  const program = new Command('synod')
    .description('Consensus you can embed, run and watch: start, drive and inspect clusters.')
    .version(ownVersion())
    .exitOverride()
    .configureOutput({
      // A broken pipe is not an error here, as in `synod --help | head -1`.
      writeOut: (text) => void writeOut(text).catch(() => {}),
      writeErr,
      outputError: (text, write) => write(text.replace(/^error: /, 'synod: ')),
    })
    .showHelpAfterError('(run synod --help for usage)')
    .addHelpText('after', exitCodeHelp);
  let code: ExitCode = exitCodes.done;
  for (const { load } of groupsFor(args[0])) {
    const add = await load();
    add(program, (ending) => (code = ending));
  }
  addTlsFlags(program);
  try {
    await program.parseAsync(usualArguments(program, args), { from: 'user' });
    return code;
  } catch (error) {
    if (error instanceof CommanderError) return refuseUsage(error, wantsJson(args));
    if (!isFailure(error)) throw error;
    await printFailure(error, wantsJson(args));
    return exitCodeOf(error);
  }
}

/** The groups to load: the one with this command, or all of them for the help and for an unknown command. */
function groupsFor(first: string | undefined): typeof commandGroups {
  if (first === '--version' || first === '-V') return [];
  const wanted = commandGroups.filter(({ names }) => first !== undefined && names.includes(first));
  return wanted.length > 0 ? wanted : commandGroups;
}

function ownVersion(): string {
  const manifest = readFileSync(new URL('../package.json', import.meta.url), 'utf8');
  return (JSON.parse(manifest) as { version: string }).version;
}

/** Maps Commander's exit to ours. It has already printed the error, the help or the version. */
async function refuseUsage({ exitCode, message }: CommanderError, json: boolean): Promise<ExitCode> {
  if (exitCode === 0) return exitCodes.done;
  if (json) await writeFailure(new SynodError('invalid_argument', message.replace(/^error: /, '')));
  return exitCodes.usage;
}

/** Looks at the raw arguments, so that it also works when they fail to parse. */
function wantsJson(args: readonly string[]): boolean {
  const end = args.indexOf('--');
  return args.slice(0, end === -1 ? args.length : end).some((arg) => arg === '--json' || arg === '-json');
}
