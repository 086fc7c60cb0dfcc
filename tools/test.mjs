// Runs one tier of checks (tools/jest/suites.mjs), and ends with one line of totals.
//   node tools/test.mjs [nx options]        `npm test`: the quick tests
//   node tools/test.mjs --ci                types, lint and the suites of .ci/run; the totals include `npm test`
//   node tools/test.mjs --long [suite...]   `npm run test:long`: the whole long tier, or the named suites of any tier
//     --before-release                      also the checks that a night leaves out
// A passed test is one that Jest counted. Everything else that fails or did not run (a build, a lint, a type check,
// a suite that does not load, a test task without results) counts as one failure each.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { checkoutOf, describeResults, readResults, recordResult, stillHolds } from './jest/record.mjs';
import { resultsFile, resultsFolder, resultsOptions } from './jest/results.mjs';
import { filesOf, namesOf, projects, tiers } from './jest/suites.mjs';

const root = fileURLToPath(new URL('..', import.meta.url));
const nx = `${root}node_modules/nx/dist/bin/nx.js`;
const totalsFile = `${root}.nx/totals.json`;
const recordFile = `${root}.nx/long-tier.json`;
const [tier, ...names] = process.argv.slice(2);
const totals = { passed: 0, skipped: [], failures: [] };
/** How many seconds each suite has taken, summed over its projects. */
const secondsBySuite = new Map();

if (tier === '--long') {
  await runLong(names);
} else if (tier === '--ci') {
  Object.assign(totals, readJson(totalsFile) ?? { failures: ['npm test left no totals'] });
  // These suites often wait for their servers, so there are two lanes. One of them begins with the static checks.
  const queue = queueOf(tiers.ci);
  const checked = runStaticChecks();
  await Promise.all([checked.then(() => runQueue(queue)), runQueue(queue)]);
} else {
  for (const path of [totalsFile, resultsFolder]) rmSync(path, { recursive: true, force: true });
  await runQuick(process.argv.slice(2));
  writeFileSync(totalsFile, JSON.stringify(totals));
}

const times = [...secondsBySuite].map(([suite, seconds]) => `${suite} ${Math.round(seconds)} s`);
if (tier === '--ci') console.log(`\n${times.join(', ')}`);
const { passed, skipped, failures } = totals;
for (const name of skipped) console.log(`skipped: ${name}`);
for (const failure of failures) console.log(`✗ ${failure}`);
console.log(`${passed} passed, ${failures.length} failed`);
process.exit(failures.length === 0 ? 0 : 1);

/** Runs the named suites, or those of the long tier that have not passed on this commit. Records each result at once. */
async function runLong(args) {
  const isBeforeRelease = args.includes('--before-release');
  if (isBeforeRelease) process.env.BEFORE_RELEASE = '1';
  const named = args.filter((arg) => arg !== '--before-release');
  const suites = named.length > 0 ? named : tiers.long;
  requireKnown(suites);
  const conditions = { ...checkoutOf(root), isBeforeRelease };

  for (const suite of suites) {
    const recorded = readResults(recordFile)[suite];
    if (named.length === 0 && stillHolds(recorded, conditions)) {
      console.log(`> ${suite}: has passed on ${recorded.commit}`);
      totals.passed += recorded.passed;
      continue;
    }
    const before = structuredClone(totals);
    // One project runs at a time, because its servers fill two cores.
    await runQueue(queueOf([suite]));
    const after = checkoutOf(root);
    recordResult(recordFile, suite, {
      ...conditions,
      hasChanges: conditions.hasChanges || after.hasChanges || after.commit !== conditions.commit,
      seconds: secondsBySuite.get(suite) ?? 0,
      passed: totals.passed - before.passed,
      skipped: totals.skipped.slice(before.skipped.length),
      failures: totals.failures.slice(before.failures.length),
    });
  }
  console.log(`\n${describeResults(suites, readResults(recordFile))}`);
}

/** Builds, and then runs the quick tests as Nx tasks, which are cached and run side by side. */
async function runQuick(options) {
  const planned = await projectsToTest(options);
  if (planned.length === 0) {
    totals.failures.push('there was nothing to run');
    return;
  }
  if ((await runNx('run', 'tools:compile')) !== 0) {
    totals.failures.push('tools:compile failed', ...planned.map((project) => `${project}:test did not run`));
    return;
  }
  const exitCode = await runNx('run-many', '-t', 'longest-test', 'test', '--excludeTaskDependencies', ...options);
  // Nx has one exit code for all tasks. Each task leaves Jest's results, also when it comes from the cache.
  for (const project of planned) count(project, 'test');
  if (exitCode !== 0 && totals.failures.length === 0) totals.failures.push('nx failed');
}

/** The projects that Nx selects with these options. */
async function projectsToTest(options) {
  const planFile = `${root}.nx/plan.json`;
  rmSync(planFile, { force: true });
  await runNode([nx, 'run-many', '-t', 'test', `--graph=${planFile}`, ...options], root, [
    'ignore',
    'ignore',
    'inherit',
  ]);
  const targets = Object.values(readJson(planFile)?.tasks.tasks ?? {}).map(({ target }) => target);
  return targets.filter(({ target }) => target === 'test').map(({ project }) => project);
}

/** Runs one check at a time on the existing build, so that each has its own exit code. */
async function runStaticChecks() {
  for (const check of ['oxlint', 'types', 'tool-types', 'boundaries', 'format', 'knip']) {
    const exitCode = await runNx('run', `tools:${check}`, '--excludeTaskDependencies');
    if (exitCode !== 0) totals.failures.push(`tools:${check} failed`);
  }
}

function runNx(command, ...args) {
  return runNode([nx, command, ...args, '--outputStyle=static-failures-only'], root, ['ignore', 'inherit', 'inherit']);
}

function requireKnown(suites) {
  const known = Object.values(tiers).flat();
  const unknown = suites.find((suite) => !known.includes(suite));
  if (unknown !== undefined) {
    console.error(`there is no suite "${unknown}"; the suites are ${known.join(', ')}`);
    process.exit(2);
  }
}

/** The runs of Jest that these suites need: one for each project that has files of a suite. */
function queueOf(suites) {
  return suites.flatMap((suite) => {
    const folders = projects.filter((project) => filesOf(suite, project).length > 0);
    if (folders.length === 0) totals.failures.push(`the suite ${suite} has no tests`);
    return folders.map((project) => ({ suite, project }));
  });
}

/** Takes runs of Jest from the queue until it is empty, and carries them out on the existing build. */
async function runQueue(queue) {
  while (queue.length > 0) {
    const { suite, project } = queue.shift();
    const start = performance.now();
    console.log(`\n> ${suite}: ${project}`);
    rmSync(resultsFile(project, suite), { force: true });
    const options = [`--suite=${suite}`, '--verbose=false', ...resultsOptions(project, suite)];
    const exitCode = await runNode([`${root}tools/jest/run.mjs`, ...options], root + project, 'inherit');
    count(project, suite, exitCode);
    const seconds = (performance.now() - start) / 1000;
    secondsBySuite.set(suite, (secondsBySuite.get(suite) ?? 0) + seconds);
  }
}

/** Adds one run of Jest to the totals: a line for each failed or skipped test, and for each file that failed as a whole. */
function count(project, suite, exitCode = 0) {
  const results = readJson(resultsFile(project, suite));
  const failures = [];
  for (const { status, name, assertionResults } of results?.testResults ?? []) {
    const file = name.replace(root, '');
    const tests = assertionResults.filter(({ fullName }) => namesOf(suite).test(fullName));
    const those = (wanted) => tests.filter((it) => it.status === wanted).map((it) => `${file} › ${it.fullName}`);
    totals.passed += those('passed').length;
    totals.skipped.push(...those('pending'));
    failures.push(...those('failed'));
    if (status === 'failed' && those('failed').length === 0) failures.push(`${file} did not run`);
  }
  const hasFailed = exitCode !== 0 || results?.success === false;
  if (hasFailed && failures.length === 0) failures.push(`${project}:${suite} failed`);
  else if (!results) failures.push(`${project}:${suite} left no results`);
  totals.failures.push(...failures);
}

/** Resolves to the exit code, or to null after a signal. */
async function runNode(args, cwd, stdio) {
  const [exitCode] = await once(spawn(process.execPath, args, { cwd, stdio }), 'exit');
  return exitCode;
}

function readJson(file) {
  return existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : undefined;
}
