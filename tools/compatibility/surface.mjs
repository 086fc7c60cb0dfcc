// node tools/compatibility/surface.mjs [--update] [--checkout DIR] [--report FILE]
// Prints the lines of surface.txt that the built checkout no longer offers, and fails if there are any.
// --update also adds what is new to the report. It never removes a line.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { load } from './cluster.mjs';
import { entryPointsOf, packagesOf } from './entry-points.mjs';
import { readTypes } from './type-paths.mjs';
import { removeSync } from '../build/remove-sync.mjs';

const header = `# What Synod offers to programs. \`npm run surface\` adds lines; none is ever removed.
# .member   (0) parameter   () result   new(0) constructor parameter   ="literal"   ? may be left out
`;
/** @param {string} path */
const here = (path) => fileURLToPath(new URL(path, import.meta.url));
const { values: flags } = parseArgs({
  options: {
    update: { type: 'boolean', default: false },
    checkout: { type: 'string', default: here('../..') },
    report: { type: 'string', default: here('surface.txt') },
  },
});
const checkout = resolve(flags.checkout);
const recorded = (existsSync(flags.report) || !flags.update ? readFileSync(flags.report, 'utf8') : '')
  .split('\n')
  .filter((line) => line && !line.startsWith('#'));

/** Lines about entry points, commands and routes. */
const offered = new Set();
/** A worker is not imported, so it has no `module`. @type {{ entry: string, declarations: string, module?: Record<string, unknown> }[]} */
const entries = [];
for (const { entry, file, declarations, isWorker } of entryPointsOf(checkout)) {
  offered.add(`entry ${entry}`);
  if (!declarations) continue;
  const module = isWorker ? undefined : await import(pathToFileURL(file).href);
  entries.push({ entry, declarations, module });
}
for (const found of packagesOf(checkout)) readCommands(found);

/** The type behind each `<entry point> type|value <name>`. A value counts only if it exists at run time. */
const roots = new Map();
const types = readTypes(entries.map(({ declarations }) => declarations));
for (const { entry, declarations, module } of entries) {
  for (const { name, type, value } of types.exports.get(declarations)) {
    if (type) roots.set(`${entry} type ${name}`, type);
    if (value && (!module || module[name] !== undefined)) roots.set(`${entry} value ${name}`, value);
  }
}
if (offered.has('entry @synod/replica')) await probeRoutes();

if (flags.update) {
  const lines = new Set([...recorded, ...offered]);
  for (const [root, type] of roots) {
    for (const path of ['', ...types.paths(type, root.endsWith('Options'))]) lines.add(root + path);
  }
  writeFileSync(flags.report, `${header}${[...lines].sort().join('\n')}\n`);
}
const gone = recorded.filter((line) => {
  const [, root, path = ''] = line.match(/^(\S+ (?:type|value) [\w$]+)(.*)$/) ?? [];
  return roots.has(root) ? !types.has([roots.get(root)], path) : !offered.has(line);
});
for (const line of gone) console.log(`gone: ${line}`);
process.exitCode = gone.length > 0 ? 1 : 0;

/** @param {ReturnType<typeof packagesOf>[number]} found */
function readCommands({ folder, name, bin = {} }) {
  for (const [command, file] of Object.entries(bin)) {
    offered.add(`bin ${name} ${command}`);
    const listed = commandLines(join(folder, file), '--help');
    const lines = new Set(listed);
    // `synod` loads the flags of a group of commands only when one of them is named.
    for (const line of listed.filter((it) => /^ \w[\w-]*$/.test(it))) {
      const isLoaded = [...lines].some((other) => other.startsWith(`${line} `));
      if (isLoaded) continue;
      for (const more of commandLines(join(folder, file), line.trim())) lines.add(more);
    }
    for (const line of lines) offered.add(`command ${command}${line}`);
  }
}

/**
 * @param {string} program
 * @param {string} argument
 * @returns {string[]}
 */
function commandLines(program, argument) {
  const args = ['--import', import.meta.resolve('./print-commands.mjs'), program, argument];
  return JSON.parse(execFileSync(process.execPath, args, { encoding: 'utf8' }));
}

/** Asks a running server for every recorded route, and for every path that the code of `@synod/server` names. */
async function probeRoutes() {
  const code = join(checkout, 'packages/server/dist');
  const named = readdirSync(code, { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.js'))
    .flatMap((file) => readFileSync(join(code, file), 'utf8').match(/(?<=')\/[a-z][\w/-]*(?=')/g) ?? []);
  const paths = new Set([...named, ...recorded.flatMap((line) => line.match(/^route \w+ (.*)/)?.[1] ?? [])]);
  const [address, admin] = await (await load(checkout, 'cluster')).freeAddresses(2);
  const dataDirectory = mkdtempSync(join(tmpdir(), 'synod-surface-'));
  const { startReplica } = await load(checkout, 'replica');
  const servers = [{ id: 'S1', address, admin }];
  const replica = await startReplica({ cluster: 'surface', servers, id: 'S1', dataDirectory, apply: () => {} });
  try {
    await replica.sync();
    for (const path of paths) {
      for (const method of ['GET', 'HEAD']) {
        if ((await fetch(`http://${admin}${path}`, { method })).ok) offered.add(`route ${method} ${path}`);
      }
    }
  } finally {
    await replica.stop();
    removeSync(dataDirectory);
  }
}
