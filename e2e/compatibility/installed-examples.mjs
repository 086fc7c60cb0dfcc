// Runs unchanged copies of examples/ and of the README's program in a project that has installed the package.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from '@jest/globals';
import { freePorts } from '@synod/cluster';
import { repository } from '../../tools/build/shipped.mjs';
import { onFreePorts } from '../../tools/docs/example-on-free-ports.mjs';
import { run } from '../support/installed-package.mjs';

const examples = join(repository, 'examples');

/** The programs in examples/, relative to it. */
export const examplePrograms = readdirSync(examples, { recursive: true, encoding: 'utf8' }).filter((path) =>
  path.endsWith('.mjs'),
);

/**
 * Runs a program until it has printed something, and expects it to end in order, by itself or on SIGTERM.
 *
 * @param {string} project
 * @param {string} program
 */
export async function tryExample(project, program) {
  const cwd = mkdtempSync(join(project, 'example-'));
  const source = readFileSync(join(examples, program), 'utf8');
  writeFileSync(join(cwd, 'example.mjs'), await onFreePorts(source));
  const [port, bankPort] = await freePorts(2);
  const env = { ...process.env, KV: JSON.stringify({ dataDirectory: 'data', shared: true }), PORT: String(port) };
  // The wallet listens while it waits for its bank, and has no handler for signals. e2e/processes/wallet.test.mjs gives it a bank.
  const isWallet = program === 'wallet.mjs';
  const ownArguments = isWallet ? [String(port), `127.0.0.1:${bankPort}`] : [];
  /** @type {Record<string, string[][]>} */
  const ofClusters = {
    'words.mjs': [['S1'], ['S2'], ['S3']],
    'machines.mjs': ['1', '2', '3'].map((n) => ['tokens', n]),
  };
  const argumentLists = ofClusters[program] ?? [ownArguments];
  const children = argumentLists.map((args) =>
    spawn(process.execPath, ['example.mjs', ...args], { cwd, env, stdio: ['ignore', 'pipe', 'inherit'] }),
  );
  const ends = children.map((child) => once(child, 'close'));
  const outputs = children.map((child) => once(child.stdout, 'data'));
  await Promise.race([Promise.all(outputs), ...ends]);
  const runsUntilSignal = isWallet || source.includes('SIGTERM');
  if (runsUntilSignal) for (const child of children) child.kill();
  await Promise.all(ends);
  for (const { exitCode, signalCode } of children) expect(exitCode ?? signalCode).toBe(isWallet ? 'SIGTERM' : 0);
}

/** @param {string} project */
export async function tryTokensScript(project) {
  cpSync(join(project, 'node_modules', 'synod', 'examples'), join(project, 'examples'), { recursive: true });
  const [writer, ...readers] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  writeFileSync(join(project, 'scheme.yaml'), JSON.stringify([{ token: 101, writer, readers }]));
  expect(await run('sh', ['examples/tokens.sh', 'scheme.yaml'], project)).toContain('final x=70');
}

/**
 * Saves the README's program, and compares the session that follows it.
 *
 * @param {string} project
 */
export async function tryReadmeProgram(project) {
  const cwd = mkdtempSync(join(project, 'readme-'));
  const readme = readFileSync(join(repository, 'README.md'), 'utf8');
  const [, program = '', session = ''] = /^```(?:ts|js)\n(.*?)^```.*?^```console\n(.*?)^```/ms.exec(readme) ?? [];
  const commands = [...session.matchAll(/^\$ (.*)\n/gm)];
  const [, file = ''] = /^\$ node (\S+)/m.exec(session) ?? [];
  writeFileSync(join(cwd, file), program);
  let transcript = '';
  for (const [line, command = ''] of commands) transcript += line + (await run('sh', ['-c', command], cwd));
  expect(transcript).toBe(session);
}
