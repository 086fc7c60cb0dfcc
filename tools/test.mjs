// Runs one tier of checks (tools/jest/suites.mjs), and ends with one line of totals.
//   node tools/test.mjs [nx options]        `npm test`: the quick tests
//   node tools/test.mjs --ci                types, lint and the suites of .ci/run; the totals include `npm test`
//   node tools/test.mjs --long [suite...]   `npm run test:long`: the release gate, or the named suites of any tier
// A passed test is one that Jest counted. Everything else that fails or did not run (a build, the static checks,
// a file that does not load, a task without results) counts as one failure each.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { repository } from './build/shipped.mjs';
import { currentTree, hasPassed, lineOf, readResults, record, unknownTree } from './jest/long-log.mjs';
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
    while (queue.length > 0) {
      const suite = queue.shift();
      const { verdict, seconds } = await runSuite(suite);
      summaries.push(`${suite.padEnd(14)}${verdict.padEnd(8)}${seconds.toFixed(0).padStart(6)} s`);
    }
  };
  await Promise.all([runQueue(), runStaticChecks().then(runQueue)]);
}

async function runStaticChecks() {
  const exitCode = await runNx('run-many', '-t', 'lint', 'typecheck', '--excludeTaskDependencies');
  if (exitCode !== 0) totals.failures.push('lint or typecheck failed');
}

/** A named suite always runs. The gate skips the suites that have passed on the same files and Node. */
async function runLong(args) {
  // The older releases, which this flag once added, always run.
  const named = args.filter((arg) => arg !== '--before-release');
  requireKnown(named);
  process.env.PATH += delimiter + join(repository, '.nx/bin'); // where .ci/run unpacks etcd
  const tree = currentTree();
  const isGate = named.length === 0;
  printLastResults(isGate ? tiers.gate : named, tree);
  const suites = isGate ? tiers.gate.filter((suite) => !hasPassed(suite, tree)) : named;
  for (const suite of isGate ? tiers.gate : []) {
    if (!suites.includes(suite)) summaries.push(`${suite.padEnd(14)}had passed already`);
  }

  const { prepare } = await import('../e2e/support/prepare.mjs');
  try {
    prepare(suites);
  } catch (error) {
    totals.failures.push(`no suite has run, because this failed: ${error.message}`);
    return;
  }
  // The suite `network` is one file that mostly sleeps, so the gate runs it beside the next ones.
  const beside = isGate ? suites.filter((suite) => suite === 'network') : [];
  const others = suites.filter((suite) => !beside.includes(suite));
  await Promise.all([runAndRecord(beside, tree), runAndRecord(others, tree)]);
}

function printLastResults(suites, tree) {
  console.log(`This is tree ${tree} on Node ${process.versions.node}. The last results:`);
  for (const suite of suites) {
    const last = readResults().findLast((result) => result.suite === suite);
    console.log(last === undefined ? `${suite.padEnd(14)}has not run` : lineOf(last));
  }
}

async function runAndRecord(suites, tree) {
  for (const suite of suites) {
    const { verdict, seconds } = await runSuite(suite);
    if (verdict === 'skipped') totals.failures.push(`${suite} has skipped tests`);
    const minutes = (seconds / 60).toFixed(1);
    const testedTree = currentTree() === tree ? tree : unknownTree;
    const result = { suite, verdict, minutes, node: process.versions.node, tree: testedTree };
    record(result);
    console.log(lineOf(result));
    summaries.push(lineOf(result));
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

/** Runs a suite, and adds it to the totals. */
async function runSuite(suite) {
  console.log(`\n> ${suite}`);
  const start = performance.now();
  removeSync(resultsFile(suite));
  const exitCode = await runNode(['tools/jest/run.mjs', `--suite=${suite}`, '--verbose=false']);
  const outcome = readOutcome(suite, resultsFile(suite));
  if (exitCode !== 0 && outcome.failures.length === 0) outcome.failures.push(`${suite} failed`);
  add(outcome);
  return { verdict: verdictOn(outcome), seconds: (performance.now() - start) / 1000 };
}

function verdictOn({ failures, skipped }) {
  if (failures.length > 0) return 'FAILED';
  return skipped.length > 0 ? 'skipped' : 'ok';
}

function add({ passed, skipped, failures }) {
  totals.passed += passed;
  totals.skipped.push(...skipped);
  totals.failures.push(...failures);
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
