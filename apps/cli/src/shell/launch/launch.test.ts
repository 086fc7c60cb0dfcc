import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { temporaryDirectory } from '../../../../../packages/kernel/test/temporary-directory.js';
import { launch } from './launch.js';

let folder: string;
beforeEach(() => {
  folder = temporaryDirectory();
});
afterEach(() => {
  jest.restoreAllMocks();
});

/** Launches a program of this text. */
function run(program: string): Promise<number> {
  const script = join(folder, 'program.mjs');
  writeFileSync(script, program);
  return launch(script, []);
}

test('React runs for production, whatever the shell exports', async () => {
  expect(process.env['NODE_ENV']).toBe('test');
  expect(await run("process.exit(process.env.NODE_ENV === 'production' ? 7 : 1)")).toBe(7);
});

test('a terminal whose process is killed gets back every mode', async () => {
  const written = jest.spyOn(process.stdout, 'write').mockReturnValue(true);
  jest.spyOn(process.stderr, 'write').mockReturnValue(true);
  expect(await run("process.send({ hasScreen: true }, () => process.kill(process.pid, 'SIGKILL'))")).toBe(128 + 9);
  const text = written.mock.calls.map(([one]) => String(one)).join('');
  for (const mode of ['\u001b[?2004l', '\u001b[?25h', '\u001b[?1049l']) expect(text).toContain(mode);
});
