import { setImmediate } from 'node:timers/promises';
import { afterEach, describe, expect, jest, test } from '@jest/globals';
import { Command } from 'commander';
import { runMain } from '../../test/run-main.js';
import { commandGroups } from '../commands/command-groups.js';
import { exitCodes } from '../exit-codes.js';
import { examples } from './examples.js';

const program = new Command();
for (const group of commandGroups) {
  const add = await group.load();
  add(program, () => {});
}
const fullNames: readonly string[] = [...fullNamesFrom(program, 'synod'), 'synod version', 'synod completion'];

// Commander does not wait for its writes, whose listeners would pile up on stdout.
afterEach(() => setImmediate());

function fullNamesFrom(command: Command, fullName: string): string[] {
  return [fullName, ...command.commands.flatMap((child) => fullNamesFrom(child, `${fullName} ${child.name()}`))];
}

function examplesIn(help: string): string {
  return help.split('\n\n').find((paragraph) => paragraph.startsWith('Examples:')) ?? '';
}

/** The calls of `synod` in the examples of a help, without the shell's syntax around them. */
function callsIn(help: string): string[] {
  const unwrapped = examplesIn(help).replaceAll(/\\\n +/g, '');
  const withoutComments = unwrapped.replaceAll(/#.*/g, '');
  return withoutComments.match(/synod [^>)\n]+/g) ?? [];
}

/** Runs a call with the real parser but without its action, and returns the complaint if there is one. */
async function complaintAbout(call: string): Promise<string | undefined> {
  jest.spyOn(Command.prototype, 'action').mockReturnThis();
  const args = call.trim().split(' ').slice(1);
  const { code, stderr } = await runMain(...args);
  return code === exitCodes.done ? undefined : `${call}: ${stderr}`;
}

test('the first lines of the help name the bank, the tokens and the store', async () => {
  const { stdout } = await runMain('--help');
  const firstLines = stdout.split('\n').slice(0, 6).join('\n');
  expect(firstLines).toMatch(/the bank .*\n.*the tokens .*\n.*the store /);
});

test('there are examples for every command, and for nothing else', () => {
  expect(Object.keys(examples).toSorted()).toEqual(fullNames.toSorted());
});

describe.each(fullNames)('%s', (fullName) => {
  const path = fullName.split(' ').slice(1);

  test('shows examples of itself that the parser accepts', async () => {
    const { stdout } = await runMain(...path, '--help');
    const calls = callsIn(stdout);
    expect(calls.length).toBeGreaterThan(0);
    expect(calls).toHaveLength(examples[fullName]!.length);
    for (const call of calls) {
      expect(call).toContain(fullName);
      expect(await complaintAbout(call)).toBeUndefined();
    }
  });

  test('keeps its examples within 80 columns', async () => {
    const { stdout } = await runMain(...path, '--help');
    const lines = examplesIn(stdout).split('\n');
    expect(lines.filter((line) => line.length > 80)).toEqual([]);
  });

  test('has the same help after `synod help` as with --help', async () => {
    const help = await runMain('help', ...path);
    expect(help.stdout).toContain(`Usage: ${fullName} `);
    expect(help).toEqual(await runMain(...path, '--help'));
  });
});

test.each([
  ['synod up --fast', 'unknown option'],
  ['synod token write --id 101', 'required option'],
  ['synod kv get', 'missing required argument'],
  ['synod kv get one two', 'too many arguments'],
  ['synod simulate bank', 'Allowed choices'],
  ['synod status --connect 127.0.0.1:7001 --config cluster.yaml', 'cannot be used with'],
])('a wrong example such as `%s` would be noticed', async (call, complaint) => {
  expect(await complaintAbout(call)).toContain(complaint);
});

test('the help for an unknown subcommand is that of its parent', async () => {
  expect(await runMain('help', 'token', 'mint')).toEqual(await runMain('token', '--help'));
});
