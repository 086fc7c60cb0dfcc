// Writes the commands and flags of docs/reference/cli.md from the definitions that `--help` prints, so that they cannot
// differ: `node tools/docs/cli-flags.mjs`, after a build. The page marks each place with `<!-- flags: COMMAND, … -->`.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { Command } from 'commander';
import { format } from 'oxfmt';
import { repository } from '../build/shipped.mjs';

/** @typedef {{ name: string, command: Command }} Named The name has all its words, such as `kv get`. */

export const page = join(repository, 'docs/reference/cli.md');
const place = /(<!-- flags: (.+?) -->).*?(<!-- \/flags -->)/gs;

/**
 * The page as it should be. Throws if it leaves out a command, or names one that does not exist.
 *
 * @param {string} text
 * @returns {Promise<string>}
 */
export async function withFlags(text) {
  const commands = await allCommands();
  const missing = new Set(commands);
  const filled = text.replace(place, (_, /** @type {string} */ begin, /** @type {string} */ names, end) => {
    const chosen = names.split(', ').flatMap((name) => commandsNamed(name, commands));
    for (const command of chosen) missing.delete(command);
    return [begin, usageOf(chosen), flagsOf(chosen), end].join('\n\n');
  });
  if (missing.size > 0) throw new Error(`cli.md has no place for ${[...missing].map(({ name }) => name).join(', ')}`);
  const { code } = await format(page, filled, JSON.parse(readFileSync(join(repository, '.oxfmtrc.json'), 'utf8')));
  return code;
}

/** @returns {Promise<Named[]>} Without the flags for TLS, which the page lists once. */
async function allCommands() {
  const { commandGroups } = await import(
    pathToFileURL(join(repository, 'apps/cli/dist/commands/command-groups.js')).href
  );
  const program = new Command('synod');
  for (const group of commandGroups) {
    const add = await group.load();
    add(program, () => {});
  }
  return program.commands.flatMap((command) => {
    if (command.commands.length === 0) return [{ name: command.name(), command }];
    return command.commands.map((inner) => ({ name: `${command.name()} ${inner.name()}`, command: inner }));
  });
}

/**
 * @param {string} wanted A command, or a group such as `kv`.
 * @param {Named[]} commands
 * @returns {Named[]}
 */
function commandsNamed(wanted, commands) {
  const found = commands.filter(({ name }) => name === wanted || name.startsWith(`${wanted} `));
  if (found.length === 0) throw new Error(`cli.md names a command that does not exist: ${wanted}`);
  return found;
}

/**
 * @param {Named[]} commands
 * @returns {string}
 */
function usageOf(commands) {
  const lines = commands.map(({ name, command }) => {
    const usage = `synod ${name} ${command.usage().replace('[options]', '').trim()}`.trim();
    return `- \`${usage}\`: ${command.description()}.`;
  });
  return lines.join('\n');
}

/**
 * One row for each flag and meaning. A row that applies to only some of the commands names them.
 *
 * @param {Named[]} commands
 * @returns {string}
 */
function flagsOf(commands) {
  /** @type {Map<string, string[]>} */
  const namesByRow = new Map();
  for (const { name, command } of commands) {
    const help = command.createHelp();
    for (const option of command.options.filter(({ hidden }) => !hidden)) {
      const meaning = help.optionDescription(option).replace(' (default: false)', '');
      const row = [`\`${option.flags}\``, meaning].map((cell) => cell.replaceAll('|', '\\|')).join(' | ');
      namesByRow.set(row, [...(namesByRow.get(row) ?? []), name]);
    }
  }
  if (commands.length === 1)
    return ['| Flag | Meaning |', '| - | - |', ...[...namesByRow.keys()].map((row) => `| ${row} |`)].join('\n');
  const rows = [...namesByRow].map(
    ([row, names]) => `| ${row} | ${names.length === commands.length ? 'all' : names.join(', ')} |`,
  );
  return ['| Flag | Meaning | Commands |', '| - | - | - |', ...rows].join('\n');
}

if (process.argv[1] === fileURLToPath(import.meta.url))
  writeFileSync(page, await withFlags(readFileSync(page, 'utf8')));
