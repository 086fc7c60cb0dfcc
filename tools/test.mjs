// `npm test [-- nx options]`: the quick checks of every project, then one line of totals.
// `node tools/test.mjs --rest`, which .ci/run calls next: the other suites, then the totals of both runs.
// A passed test is one that Jest counted. Everything else that fails or did not run (a build, a lint, a type check,
// a suite that does not load, a test task without results) counts as one failure each.
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { resultsFile, resultsFolder } from './results.mjs';
import { suites } from './suites.mjs';

const root = fileURLToPath(new URL('..', import.meta.url));
const planFile = `${root}.nx/plan.json`;
const runFile = `${root}.nx/cache/run.json`;
const totalsFile = `${root}.nx/totals.json`;

const isRest = process.argv[2] === '--rest';
// An e2e task runs three clusters at once, which fills two cores. Beside another task its servers miss their deadlines.
const options = isRest ? ['--parallel=1', ...process.argv.slice(3)] : process.argv.slice(2);
const targets = isRest
  ? suites.filter((suite) => suite !== 'test')
  : ['compile', 'longest-test', 'test', 'eslint', 'types', 'tool-types', 'boundaries', 'format', 'knip'];

const none = { passed: 0, skipped: 0, failures: [] };
const before = isRest ? (readJson(totalsFile) ?? { ...none, failures: ['npm test left no totals'] }) : none;
for (const path of [planFile, runFile, totalsFile]) rmSync(path, { force: true });
if (!isRest) rmSync(resultsFolder, { recursive: true, force: true });

nx([...options, `--graph=${planFile}`], 'ignore');
const exitCode = nx([...options, '--outputStyle=static-failures-only'], 'inherit');

const tasks = Object.values(readJson(planFile)?.tasks.tasks ?? {});
const planned = tasks.filter(({ target }) => target.target !== 'longest-test'); // it does nothing
const statuses = new Map((readJson(runFile)?.tasks ?? []).map(({ taskId, status }) => [taskId, status]));

let { passed, skipped } = before;
const failures = [];
for (const { id, target } of planned) {
  const status = statuses.get(id);
  const isSuite = suites.includes(target.target);
  const tests = isSuite ? readJson(resultsFile(target.project, target.target)) : undefined;
  const failed = failedTests(tests?.testResults ?? []);
  passed += tests?.numPassedTests ?? 0;
  skipped += tests?.numPendingTests ?? 0;
  failures.push(...failed);
  if (status === undefined) failures.push(`${id} did not run`);
  else if (status !== 0 && failed.length === 0) failures.push(`${id} failed`);
  else if (status === 0 && isSuite && !tests) failures.push(`${id} left no results`);
}
if (planned.length === 0) failures.push('there was nothing to run');
else if (exitCode !== 0 && failures.length === 0) failures.push('nx failed');
failures.unshift(...before.failures);
if (!isRest) writeFileSync(totalsFile, JSON.stringify({ passed, skipped, failures }));

for (const failure of failures) console.log(`✗ ${failure}`);
if (skipped > 0) console.log(`${skipped} skipped`);
console.log(`${passed} passed, ${failures.length} failed`);
process.exit(failures.length === 0 ? 0 : 1);

function nx(args, output) {
  const entry = `${root}node_modules/nx/dist/bin/nx.js`;
  return spawnSync(process.execPath, [entry, 'run-many', '-t', ...targets, ...args], {
    cwd: root,
    stdio: ['ignore', output, 'inherit'],
  }).status;
}

function readJson(file) {
  return existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : undefined;
}

/** One line for each failed test, and for each file that failed as a whole. */
function failedTests(files) {
  return files.flatMap(({ status, name, assertionResults }) => {
    const file = name.replace(root, '');
    const failed = assertionResults.filter((assertion) => assertion.status === 'failed');
    if (status === 'failed' && failed.length === 0) return [`${file} did not run`];
    return failed.map(({ fullName }) => `${file} › ${fullName}`);
  });
}
