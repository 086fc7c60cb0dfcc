import { mkdtemp, readFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import type { Command } from 'commander';
import { escapeLine } from '@synod/kernel';
import { browsableTemporaryFolder, openInBrowser } from '../../files/browser.js';
import { isStandardOutput, refusePath, saveFile } from '../../files/output-file.js';
import { writeErr, writeOut } from '../write-out.js';

/** The build puts it there. This path leads to it from the sources too. */
const page = new URL('../../../dist/playground.html', import.meta.url);

interface PlaygroundChoices {
  readonly out: string | undefined;
  readonly open: boolean;
}

/** `synod playground`: writes the page that runs the protocols in a browser, and opens it. */
export function addPlayground(program: Command): void {
  program
    .command('playground')
    .description('run the protocols in a browser, with lessons, faults and stepping')
    .option('--out <file>', 'keep the page in this file (default: a temporary one)')
    .option('--no-open', 'only print the path of the page')
    .action(playground);
}

async function playground({ out, open }: PlaygroundChoices): Promise<void> {
  const path = out ?? (await temporaryPath());
  await saveFile('--out', path, await readFile(page));
  if (isStandardOutput(path)) return;
  const file = resolve(path);
  await writeOut(`${escapeLine(file)}\n`);
  if (!open) return;
  const problem = await openInBrowser(file);
  if (problem !== undefined) writeErr(`synod: ${problem}: open that file in a browser\n`);
}

/** The file stays, because the browser reads it after the command has ended, and again at each reload. */
async function temporaryPath(): Promise<string> {
  const parent = await browsableTemporaryFolder();
  const folder = await mkdtemp(join(parent, 'synod-')).catch(refusePath('write into', parent));
  return join(folder, 'playground.html');
}
