import { readFileSync } from 'node:fs';
import { Argument, Command, CommanderError } from 'commander';
import { SynodError } from '@synod/kernel';
import { commandGroups, type CommandGroup } from './commands/command-groups.js';
import { exitCodeHelp, exitCodeOf, exitCodes, type ExitCode } from './exit-codes.js';
import { isFailure, printFailure, writeFailure } from './failure.js';
import { usualArguments } from './commands/one-dash.js';
import { addTlsFlags } from './commands/tls-flags.js';
import { writeErr, writeOut } from './commands/write-out.js';
import type { Shell } from './completion/script.js';
import { helpWithExamples, introduction, withNestedHelp } from './help/help.js';

/** Runs the `synod` command and returns its exit code. Expected errors go to stderr, without stack traces. */
export async function main(args: readonly string[]): Promise<ExitCode> {
  const program = new Command('synod')
    .description(introduction)
    .version(ownVersion())
    .exitOverride()
    // By default, descriptions are not wrapped at all beside a long flag.
    .configureHelp({ minWidthToWrap: 20, formatHelp: helpWithExamples })
    .configureOutput({
      // A broken pipe is not an error here, as in `synod --help | head -1`.
      writeOut: (text) => void writeOut(text).catch(() => {}),
      writeErr,
      outputError: (text, write) => write(`synod: ${usageProblem(text)}`),
    })
    .showHelpAfterError('(run synod --help for usage)')
    .addHelpText('after', exitCodeHelp);
  let code: ExitCode = exitCodes.done;
  const group = groupOf(args);
  if (group) {
    const add = await group.load();
    add(program, (ending) => (code = ending));
    addTlsFlags(program);
  } else {
    listCommands(program);
  }
  try {
    const usual = usualArguments(program, args);
    await program.parseAsync(withNestedHelp(program, usual), { from: 'user' });
    return code;
  } catch (error) {
    if (error instanceof CommanderError) return refuseUsage(error, wantsJson(args));
    if (!isFailure(error)) throw error;
    await printFailure(error, wantsJson(args));
    return exitCodeOf(error);
  }
}

/** Undefined if the arguments name no command, as for `--help`. */
function groupOf(args: readonly string[]): CommandGroup | undefined {
  const wanted = args.find((arg) => arg !== 'help' && arg !== '--');
  return commandGroups.find(({ commands }) => commands.some(({ name }) => name === wanted));
}

/** Adds every command without its flags and its action, for the help and for the advice after a mistyped one. */
function listCommands(program: Command): void {
  const terms = new Map([['help', 'help [command...]']]);
  for (const { heading, commands } of commandGroups) {
    for (const { name, usage, description } of commands) {
      program.command(name).description(description).helpGroup(heading);
      terms.set(name, `${name} ${usage.replace('[options]', '').trim()}`.trim());
    }
  }
  program.commandsGroup('Help:').helpCommand(true);
  program
    .command('version')
    .description('output the version number')
    .action(() => writeOut(`${ownVersion()}\n`));
  terms.set('version', 'version');
  addCompletion(program);
  terms.set('completion', 'completion <shell>');
  program.configureHelp({ ...program.configureHelp(), subcommandTerm: (command) => terms.get(command.name())! });
}

/** `synod completion`. Its code is loaded only when it runs. */
function addCompletion(program: Command): void {
  const shells: readonly Shell[] = ['bash', 'zsh', 'fish'];
  program
    .command('completion')
    .description('print a script that lets a shell complete commands and flags with Tab')
    .addArgument(new Argument('<shell>', 'shell that will run the script').choices(shells))
    .action(async (shell: Shell) => {
      const { completionScript } = await import('./completion/script.js');
      await writeOut(await completionScript(program, shell));
    });
}

function ownVersion(): string {
  const manifest = readFileSync(new URL('../package.json', import.meta.url), 'utf8');
  return (JSON.parse(manifest) as { version: string }).version;
}

/** Maps Commander's exit to ours. It has already printed the error, the help or the version. */
async function refuseUsage({ exitCode, message }: CommanderError, json: boolean): Promise<ExitCode> {
  if (exitCode === 0) return exitCodes.done;
  if (json) await writeFailure(new SynodError('invalid_argument', usageProblem(message)));
  return exitCodes.usage;
}

/** An error of Commander, without its prefix. It quotes an unknown flag whole, also etcdctl's `--password=SECRET`. */
function usageProblem(text: string): string {
  return text.replace(/^error: /, '').replace(/^(unknown option '--?[\w-]*(?:password|user))=.*'/s, "$1'");
}

/** Looks at the raw arguments, so that it also works when they fail to parse. */
function wantsJson(args: readonly string[]): boolean {
  const end = args.indexOf('--');
  return args.slice(0, end === -1 ? args.length : end).some((arg) => arg === '--json' || arg === '-json');
}
