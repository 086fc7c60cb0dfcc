// Documents must not lie: links lead somewhere, commands exist, and the example that counts words runs.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { describe, expect, test } from '@jest/globals';
import { parse } from 'yaml';
import { isRunByCi } from '../jest/run-by-ci.mjs';
import { suiteOf, tiers, timed } from '../jest/suites.mjs';
import { onFreePorts } from './example-on-free-ports.mjs';
import { linkClone } from './link-clone.mjs';

const root = fileURLToPath(new URL('../..', import.meta.url));
const read = (path) => readFileSync(join(root, path), 'utf8');
const documents = documentsIn('');

test('there are documents to check', () => {
  expect(documents).toEqual(
    expect.arrayContaining(['README.md', 'docs/concepts/ledger.md', 'packages/kernel/README.md']),
  );
});

describe.each(documents)('%s', (document) => {
  const text = read(document);

  test('links to files and headings that exist', () => {
    expect(links(text).filter((link) => !resolves(document, link))).toEqual([]);
  });

  test('names npm scripts that exist, at the root or in its own package', () => {
    const scripts = { ...scriptsIn(''), ...scriptsIn(dirname(document)) };
    const named = [...codeIn(text).matchAll(/\bnpm (?:run )?([a-z][a-z\d:-]*)\b/g)].map(([command, name]) => ({
      command,
      name,
    }));
    const ours = named.filter(({ command, name }) => command.startsWith('npm run ') || name in lifecycle);
    expect(ours.filter(({ name }) => !(name in scripts)).map(({ command }) => command)).toEqual([]);
  });
});

test("no document, example or sample has a command that could download a stranger's package", () => {
  /** Each of these is the name of the package that has the command. */
  const ownNames = ['esbuild', 'nx', 'pm2'];
  const others = ['examples', 'deploy', 'docs/samples'].flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map((entry) => relative(root, join(entry.parentPath, entry.name))),
  );
  const byNpx = new RegExp(
    `\\b(?:npx|bunx|npm exec|pnpm dlx|yarn dlx) +(?!--no-install |(?:${ownNames.join('|')}) )\\S+`,
    'g',
  );
  const byName = /\b(?:npm (?:install|i)|(?:pnpm|yarn|bun) add)(?: +-\S+)* +@?synod(?![\w-]|@(?:FILE|\$))\S*/g;
  const found = [...documents, ...others].flatMap((path) =>
    [byNpx, byName].flatMap((pattern) => read(path).match(pattern) ?? []).map((command) => `${path}: ${command}`),
  );
  expect(found).toEqual([]);
});

test('only the pages on upgrades name releases, except in commands and sample output', () => {
  const onUpgrades = /(CHANGELOG|upgrading|stored-formats)\.md$/;
  const released = [...read('CHANGELOG.md').matchAll(/^## (\d\S+)$/gm)].map(([, version]) => version);
  // Other programs have version numbers of the same form, so only Synod's own count.
  const releases = [...released, JSON.parse(read('package.json')).version];
  expect(releases).toContain('0.1.0');
  // The guards on both sides keep addresses such as 10.0.1.0 from matching.
  const anyVersion = /(?<![\d.])\d+\.\d+\.\d+(?!\.?\d)/g;
  const naming = documents
    .filter((path) => !onUpgrades.test(path))
    .flatMap((path) => {
      const versions = proseIn(read(path)).match(anyVersion) ?? [];
      return versions.filter((version) => releases.includes(version)).map((version) => `${path}: ${version}`);
    });
  expect(naming).toEqual([]);
});

test('all Markdown has at most 85 files, and without the changelog at most 85,000 words', () => {
  // A word must have a letter or a digit, so the bars of a table and the marks of a list do not count.
  const counted = documents.filter((path) => path !== 'CHANGELOG.md');
  const pieces = counted.flatMap((path) => read(path).match(/\S+/g) ?? []);
  const words = pieces.filter((piece) => /[\p{L}\p{N}]/u.test(piece));
  expect(words.length).toBeLessThanOrEqual(85_000);
  expect(documents.length).toBeLessThanOrEqual(85);
});

test('the README has at most 1,800 words', () => {
  // Words are counted as `wc -w` does.
  expect(read('README.md').match(/\S+/g).length).toBeLessThanOrEqual(1_800);
});

test('the README cites only suites of the release gate', () => {
  const cited = read('README.md').match(/(?<=npm run test:long -- )[\w-]+/g);
  expect(tiers.gate).toEqual(expect.arrayContaining(cited));
});

test('the index of the manual links to every page', () => {
  const linked = links(read('docs/README.md')).map((link) => join('docs', link.split('#')[0]));
  const pages = documents.filter((path) => path.startsWith('docs/') && path !== 'docs/README.md');
  expect(pages.filter((path) => !linked.includes(path))).toEqual([]);
});

describe('docs/reference/guarantees.md', () => {
  // Each list item is a guarantee, and begins with a bold name.
  const items = read('docs/reference/guarantees.md').match(/^- .*/gm);
  const names = items.map((item) => /^- \*\*(.+?)\*\*/.exec(item)?.[1] ?? item);
  const evidence = parse(read('tools/docs/evidence.yaml'));

  test('has an item in evidence.yaml for each guarantee, in the same order', () => {
    expect(evidence.flatMap(({ guarantee }) => guarantee ?? [])).toEqual(names);
  });

  test.each(evidence.map((item) => [item.guarantee ?? item.faults, item.tests]))(
    'names existing tests for: %s',
    (_, tests) => {
      expect(tests.length).toBeGreaterThan(0);
      expect(tests.filter(({ file, name }) => !read(file).includes(name))).toEqual([]);
    },
  );

  test('rests on no test that a release need not pass', () => {
    const files = evidence.flatMap(({ tests }) => tests.map(({ file }) => file));
    expect(files.filter((file) => ![...timed, ...tiers.gate].includes(suiteOf(file)))).toEqual([]);
  });

  test('has a test that .ci/run runs for each guarantee', () => {
    const guarantees = evidence.filter((item) => 'guarantee' in item);
    const unchecked = guarantees.filter(({ tests }) => !tests.some(({ file, name }) => isRunByCi(file, name)));
    expect(unchecked.map(({ guarantee }) => guarantee)).toEqual([]);
  });
});

test('three servers of examples/words.mjs count the same word, and exit with 0 on SIGTERM', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'synod-words-'));
  linkClone(folder);
  writeFileSync(join(folder, 'server.mjs'), await onFreePorts(read('examples/words.mjs')));
  try {
    expect((await printed(folder, ['S1', 'S2', 'S3'])).toSorted()).toEqual(['1', '2', '3']);
  } finally {
    rmSync(folder, { recursive: true });
  }
});

test('the examples and the programs of the manual import `synod/…`, because a project has no `@synod/…`', () => {
  const examples = readdirSync(join(root, 'examples'), { recursive: true }).filter((path) => path.endsWith('.mjs'));
  const manual = documents.filter((path) => path === 'README.md' || path.startsWith('docs/'));
  const files = [...examples.map((path) => join('examples', path)), ...manual];
  expect(files.filter((path) => /from ['"]@synod\//.test(read(path)))).toEqual([]);
});

test("the manual's shutdown recipe is the code of the example service", () => {
  const [, recipe] = /^```js\n(.*?)^```/ms.exec(read('docs/guides/shutting-down.md'));
  for (const paragraph of recipe.split('\n\n')) expect(read('examples/kv/service.mjs')).toContain(paragraph);
});

/** All Markdown below a folder of the repository, without what is installed or made. */
function documentsIn(folder) {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (!entry.isDirectory()) return path.endsWith('.md') ? [path] : [];
    return ['node_modules', 'dist', '.git', '.nx', 'synod-data'].includes(entry.name) ? [] : documentsIn(path);
  });
}

function scriptsIn(folder) {
  const manifest = join(folder, 'package.json');
  return existsSync(join(root, manifest)) ? JSON.parse(read(manifest)).scripts : {};
}

/** What npm runs without `run`. */
const lifecycle = { start: true, test: true };

/** Targets of links and pictures, without those that lead to other sites. */
function links(text) {
  const targets = [...proseIn(text).matchAll(/\]\(([^()\s]+)(?: (['"]).*?\2)?\)/g)].map(([, target]) => target);
  return targets.filter((target) => !/^[a-z]+:/.test(target));
}

function resolves(document, link) {
  const [path, heading] = link.split('#');
  const target = path === '' ? document : relative(root, join(root, dirname(document), path));
  if (!existsSync(join(root, target))) return false;
  return heading === undefined || anchors(read(target)).includes(heading);
}

/** The names that headings get as link targets: lower case, words joined by hyphens, without punctuation. */
function anchors(text) {
  const headings = [...text.replace(/^```.*?^```/gms, '').matchAll(/^#+ (.*)$/gm)].map(([, heading]) => heading);
  return headings.map((heading) =>
    heading
      .toLowerCase()
      .replace(/[^\p{L}\p{N} _-]/gu, '')
      .replaceAll(' ', '-'),
  );
}

/** The text without its code blocks and inline code. */
function proseIn(text) {
  return text.replace(/^```.*?^```/gms, '').replace(/`[^`\n]*`/g, '');
}

function codeIn(text) {
  return [...text.matchAll(/^```.*?^```|`[^`\n]*`/gms)].map(([code]) => code).join('\n');
}

/** Runs `server.mjs` of a folder under each of these names until each has printed a line, and ends them. */
async function printed(folder, names) {
  const servers = names.map((name) =>
    spawn(process.execPath, ['server.mjs', name], { cwd: folder, stdio: ['ignore', 'pipe', 'inherit'] }),
  );
  const lines = await Promise.all(
    servers.map(async ({ stdout }) => (await once(createInterface({ input: stdout }), 'line'))[0]),
  );
  for (const server of servers) server.kill();
  await Promise.all(servers.map((server) => once(server, 'close')));
  expect(servers.map(({ exitCode }) => exitCode)).toEqual(names.map(() => 0));
  return lines;
}
