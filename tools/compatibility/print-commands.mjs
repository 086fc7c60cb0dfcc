// Loaded with --import before a bin: prints the commands, arguments and flags that the bin gave to commander, hidden
// ones included, instead of running it.
import { realpathSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';

const { Command } = createRequire(realpathSync(process.argv[1] ?? ''))('commander');

/** @param {import('commander').Command} command @param {string} prefix @returns {string[]} */
function linesOf(command, prefix) {
  /** @type {(line: string, parameter: { argChoices?: string[] }) => string[]} */
  const withChoices = (line, { argChoices = [] }) => [line, ...argChoices.map((choice) => `${line}=${choice}`)];
  return [
    prefix,
    ...command.registeredArguments.flatMap((argument, i) => withChoices(`${prefix} <${i}>`, argument)),
    ...command.options.flatMap((option) =>
      [option.short, option.long].filter(Boolean).flatMap((flag) => {
        const line = `${prefix} ${flag}`;
        return [
          ...withChoices(line, option),
          ...(option.required || option.optional ? [`${line} <value>`] : []),
        ].filter((one) => one !== line || !option.required);
      }),
    ),
    ...command.commands.flatMap((sub) =>
      [sub.name(), ...sub.aliases()].flatMap((name) => linesOf(sub, `${prefix} ${name}`)),
    ),
  ];
}

Command.prototype.parse = Command.prototype.parseAsync = function () {
  writeFileSync(1, JSON.stringify(linesOf(this, '')));
  process.exit(0);
};
