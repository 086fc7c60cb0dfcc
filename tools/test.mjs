// Runs one tier of checks (tools/jest/suites.mjs), and ends with one line of totals.
//   node tools/test.mjs [nx options]        `npm test`: the quick tests
//   node tools/test.mjs --ci                types, lint and the suites of .ci/run; the totals include `npm test`
//   node tools/test.mjs --long [suite...]   `npm run test:long`: the whole long tier, or the named suites of any tier
//     --before-release                      also the checks that a night leaves out
// A passed test is one that Jest counted. Everything else that fails or did not run (a build, the static checks,
// a file that does not load, a task without results) counts as one failure each.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { repository } from './build/shipped.mjs';
import { readOutcome, resultsFile } from './jest/results.mjs';
import { tiers } from './jest/suites.mjs';
import { leftOutOn } from './windows-projects.mjs';
import { removeSync } from './build/remove-sync.mjs';

const nx = join(repository, 'node_modules/nx/dist/bin/nx.js');
const totalsFile = join(repository, '.nx/totals.json');
const [tier, ...names] = process.argv.slice(2);
const totals = { passed: 0, skipped: [], failures: [] };
/** How each suite has ended, and what was left out. */
const summaries = [];

if (tier === '--long') await runLong(names);
else if (tier === '--ci') await runCi();
else await runQuick(process.argv.slice(2));

if (summaries.length > 0) console.log(`\n${summaries.join('\n')}`);
for (const name of totals.skipped) console.log(`skipped: ${name}`);
for (const failure of totals.failures) console.log(`✗ ${failure}`);
console.log(`${totals.passed} passed, ${totals.failures.length} failed`);
process.exit(totals.failures.length === 0 ? 0 : 1);

/** Runs the target `test`, and the builds that it needs. */
async function runQuick(options) {
  const selected = await projectsToTest(options);
  const leftOut = leftOutOn(process.platform, selected);
  const projects = selected.filter((project) => !leftOut.includes(project));
  if (projects.length === 0) totals.failures.push('there was nothing to run');
  const files = projects.map((project) => resultsFile('test', project));
  for (const file of [totalsFile, ...files]) removeSync(file);
  if (leftOut.length > 0) {
    summaries.push(`On Windows, the tests of these projects do not run: ${leftOut.join(', ')}. WSL runs all tests.`);
    // The README's programs need these projects too.
    await buildAll();
  }
  const exclusions = leftOut.length > 0 ? excludingAllBut(projects) : [];
  const exitCode = await runNx('run-many', '-t', 'test', ...options, ...exclusions);
  for (const file of files) add(readOutcome('test', file));
  if (exitCode !== 0 && totals.failures.length === 0) totals.failures.push('nx failed');
  writeFileSync(totalsFile, JSON.stringify(totals));
}

/**
 * Options that narrow Nx's selection to these projects. They exclude all others, because Nx no longer splits the user's
 * own `--exclude=a,b` once that option is repeated.
 *
 * @param {string[]} projects
 */
function excludingAllBut(projects) {
  return ['--exclude=*', ...projects.map((project) => `--exclude=!${project}`)];
}

/** The projects that Nx selects with these options. */
async function projectsToTest(options) {
  const planFile = join(repository, '.nx/plan.json');
  removeSync(planFile);
  await runNode([nx, 'run-many', '-t', 'test', `--graph=${planFile}`, ...options], { stdout: 'ignore' });
  const targets = Object.values(readJson(planFile)?.tasks.tasks ?? {}).map(({ target }) => target);
  return targets.filter(({ target }) => target === 'test').map(({ project }) => project);
}

/** Runs on the build that `npm test` has made. The suites often wait for their servers, so there are two lanes. */
async function runCi() {
  Object.assign(totals, readJson(totalsFile) ?? { failures: ['npm test left no totals'] });
  const queue = [...tiers.ci];
  const runQueue = async () => {
    while (queue.length > 0) await runSuite(queue.shift(), (suite) => runJest(suite));
  };
  await Promise.all([runQueue(), runStaticChecks().then(runQueue)]);
}

async function runStaticChecks() {
  const exitCode = await runNx('run-many', '-t', 'lint', 'typecheck', '--excludeTaskDependencies');
  if (exitCode !== 0) totals.failures.push('lint or typecheck failed');
}

/** A named suite always runs. Of the whole tier, Nx's cache answers for the suites that have passed on these files. */
async function runLong(args) {
  if (args.includes('--before-release')) process.env.BEFORE_RELEASE = '1';
  const named = args.filter((arg) => arg !== '--before-release');
  requireKnown(named);
  const directly = (suite) => runJest(suite, '--failOnSkipped');
  const asTask = (suite) => runNode([nx, 'run', 'e2e:e2e', `--suite=${suite}`, '--excludeTaskDependencies']);
  const [suites, run] = named.length > 0 ? [named, directly] : [tiers.long, asTask];
  for (const suite of suites) {
    // A suite that packs the tarball leaves copies of the workspaces in `dist`, where the build has links to them. A later
    // suite that imports from both places would load each class twice.
    await buildAll();
    await runSuite(suite, run);
  }
}

async function buildAll() {
  const exitCode = await runNode(['tools/build/bootstrap.mjs']);
  if (exitCode !== 0) totals.failures.push('the build failed');
}

function requireKnown(suites) {
  const known = Object.values(tiers).flat();
  const unknown = suites.find((suite) => !known.includes(suite));
  if (unknown !== undefined) {
    console.error(`there is no suite "${unknown}"; the suites are ${known.join(', ')}`);
    process.exit(2);
  }
}

/** Adds a suite to the totals. `run` starts it, and resolves to the exit code. */
async function runSuite(suite, run) {
  console.log(`\n> ${suite}`);
  const start = performance.now();
  removeSync(resultsFile(suite));
  const exitCode = await run(suite);
  const outcome = readOutcome(suite, resultsFile(suite));
  if (exitCode !== 0 && outcome.failures.length === 0) {
    outcome.failures.push(outcome.skipped.length > 0 ? `${suite} has skipped tests` : `${suite} failed`);
  }
  add(outcome);
  const seconds = Math.round((performance.now() - start) / 1000);
  summaries.push(`${suite.padEnd(14)}${verdictOn(outcome).padEnd(12)}${String(seconds).padStart(5)} s`);
}

function verdictOn({ failures, skipped }) {
  if (failures.length > 0) return 'FAILED';
  return skipped.length > 0 ? `${skipped.length} skipped` : 'ok';
}

function add({ passed, skipped, failures }) {
  totals.passed += passed;
  totals.skipped.push(...skipped);
  totals.failures.push(...failures);
}

function runJest(suite, ...options) {
  return runNode(['tools/jest/run.mjs', `--suite=${suite}`, '--verbose=false', ...options]);
}

function runNx(...args) {
  // These tasks download nothing. They start Node a hundred times, and each start would read the certificates.
  const env = { ...process.env, NODE_EXTRA_CA_CERTS: undefined };
  return runNode([nx, ...args, '--outputStyle=static-failures-only'], { env });
}

/** Resolves to the exit code, or to null after a signal. */
async function runNode(args, { stdout = 'inherit', env = process.env } = {}) {
  const child = spawn(process.execPath, args, { cwd: repository, env, stdio: ['ignore', stdout, 'inherit'] });
  const [exitCode] = await once(child, 'exit');
  return exitCode;
}

function readJson(file) {
  return existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : undefined;
}
