// `npm run versus`: Synod beside what people would use instead, on the same disk, in turns. Prints medians and ratios.
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { availableParallelism, cpus, release, tmpdir, totalmem } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { pgVersion } from './bank/postgresql.mjs';
import { whyMissing } from './contenders.mjs';
import { ratioChart } from './chart.mjs';
import { publish } from './publish.mjs';
import { bankRows, distanceRows, kvRows, replicaRows, rows, sharedRows, tlsRows, warmUpsOf } from './rows.mjs';
import { markdownTable, summarise } from './summary.mjs';
import { benchModule } from './synod.mjs';
import { inTurns, onClusters } from './turns.mjs';

/** The tables besides the large one, by their flags. */
const tables = {
  shared: sharedRows,
  kv: kvRows,
  distance: distanceRows,
  replica: replicaRows,
  tls: tlsRows,
  bank: bankRows,
};
const namesOf = (rows) => rows.map(({ name }) => name).join(' ');
const help = `node tools/versus/main.mjs [--shared | --kv | --distance | --replica | --tls | --bank] [--rows NAME,…] [--pairs 5] [--seconds 5] [--warm-up 15] [--clusters 1] [--servers N]
                           [--against CHECKOUT] [--data DIR] [--json OUT [--resume]] [--svg OUT] [--publish]
rows: ${namesOf(rows)}
rows of --shared: ${namesOf(sharedRows)}
rows of --kv: ${namesOf(kvRows)}
rows of --distance: ${namesOf(distanceRows)}
rows of --replica: ${namesOf(replicaRows)}
rows of --tls: ${namesOf(tlsRows)}
rows of --bank: ${namesOf(bankRows)}`;

const { values } = readFlags();
if (values.help) {
  console.log(help);
  process.exit(0);
}
const [table, otherTable] = Object.keys(tables).filter((name) => values[name]);
if (otherTable) refuse(`--${table} and --${otherTable} are separate tables: choose one`);
if (values.publish && (values.servers ?? values.against) !== undefined)
  refuse('--publish: only of rows as they stand, without --servers and --against');
const chosen = beside(values.against, rowsNamed(values.rows, values.servers));
const count = (name) => {
  const n = Number(values[name]);
  if (!Number.isInteger(n) || n < (name === 'warm-up' ? 0 : 1)) refuse(`--${name}: a whole number is needed`);
  return n;
};
const [pairs, seconds, warmUp, clusters] = ['pairs', 'seconds', 'warm-up', 'clusters'].map(count);
const data = values.data ?? tmpdir();
mkdirSync(data, { recursive: true });
const parent = mkdtempSync(join(data, 'synod-versus-'));
process.on('exit', () => rmSync(parent, { recursive: true, force: true }));
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1));

const options = { parent, seconds, warmUp };
/** The pairs of each scenario, which its rows share. */
const scenarioRuns = new Map();
const report = values.resume ? keptReport() : newReport();
for (const [i, row] of chosen.entries()) {
  report.results[i] = await compare(row, report.results[i]?.pairs).catch((error) => failed(row, error));
  keep(report);
}
console.log(markdownTable(report.results).join('\n'));
if (values.publish) await publish(report, table ? `versus-${table}` : 'versus');

function newReport() {
  const date = new Date().toISOString();
  return { date, commit: commit(), command: command(), machine: machine(), pairs, seconds, warmUp, results: [] };
}

/** Of a run that was cut short. Every pair that it has stands. */
function keptReport() {
  if (!values.json || !existsSync(values.json)) refuse('--resume: needs the --json file of the run that was cut short');
  const kept = JSON.parse(readFileSync(values.json, 'utf8'));
  if (kept.command !== command()) refuse(`--resume: ${values.json} is of another command: ${kept.command}`);
  return kept;
}

/** What to type for the same again. */
function command() {
  const named = ['rows', 'servers', 'against'].filter((name) => values[name] !== undefined);
  const flags = [...named, 'pairs', 'seconds', 'warm-up', ...(clusters > 1 ? ['clusters'] : [])].map(
    (name) => `--${name} ${values[name]}`,
  );
  return ['npm run versus --', ...(table ? [`--${table}`] : []), ...flags].join(' ');
}

/** After each row: it takes long, and what was measured is not to be lost. */
function keep(report) {
  if (values.json) writeFileSync(values.json, `${JSON.stringify(report)}\n`);
  if (values.svg)
    writeFileSync(values.svg, ratioChart(`Synod beside others, ${report.date.slice(0, 10)}`, report.results));
}

/** `known`: its pairs in a run that goes on. */
async function compare(row, known) {
  const missing = whyMissing(row.ours) ?? whyMissing(row.theirs);
  if (missing) {
    tell(`${row.name}: left out: ${missing}`);
    return { row, missing };
  }
  const { scenario } = row.ours;
  // The rows of a scenario share one set of runs.
  const counts = { pairs, clusters: scenario ? 1 : clusters };
  const warmed = { ...options, warmUp: warmUpsOf(row) * warmUp, pairs: counts.pairs };
  let toldPairs = 0;
  const told = ({ ours, theirs }) => {
    toldPairs++;
    const figure = (side) => side[row.measure]?.toPrecision(4);
    tell(
      `${row.name} ${toldPairs}/${counts.clusters * pairs}: ${figure(ours)} beside ${figure(theirs)} (${row.measure})`,
    );
  };
  const run = () => {
    if (!scenario?.needsNewCluster) return inTurns(row, warmed, told);
    return onClusters({ pairs: 1, clusters: pairs }, () => inTurns(row, { ...warmed, pairs: 1 }, told));
  };
  const measure = () => {
    const runs = scenarioRuns.get(scenario) ?? run();
    if (scenario) scenarioRuns.set(scenario, runs);
    return runs;
  };
  const measured = await onClusters(counts, measure, known);
  const lacking = measured.flatMap(Object.values).find((side) => side[row.measure] === undefined);
  if (lacking) throw new Error(lacking.notes.join('; '));
  return { row, pairs: measured, summary: summarise(row, measured) };
}

/** The other rows go on, and `--resume` measures this one again. */
function failed(row, error) {
  tell(`${row.name}: failed: ${error.stack}`);
  process.exitCode = 1;
  return { row, missing: 'the run failed' };
}

function readFlags() {
  const text = (value) => ({ type: 'string', ...(value === undefined ? {} : { default: value }) });
  const counts = { pairs: text('5'), seconds: text('5'), 'warm-up': text('15'), clusters: text('1') };
  const switches = Object.fromEntries(
    [...Object.keys(tables), 'publish', 'resume', 'help'].map((name) => [name, { type: 'boolean' }]),
  );
  const outputs = { data: text(), json: text(), svg: text(), ...switches };
  try {
    return parseArgs({ options: { rows: text(), ...counts, servers: text(), against: text(), ...outputs } });
  } catch (error) {
    return refuse(error.message);
  }
}

/** `servers`: so many for all that is replicated, instead of what each row says. */
function rowsNamed(names, servers) {
  const wanted = names?.split(',').map(rowNamed) ?? tables[table] ?? rows;
  if (servers === undefined) return wanted;
  const n = Number(servers);
  if (!Number.isInteger(n) || n < 1) refuse('--servers: a whole number is needed');
  const sized = (side) => (side.servers === undefined ? side : { ...side, servers: n });
  return wanted.map((row) => ({ ...row, ours: sized(row.ours), theirs: sized(row.theirs) }));
}

/** `checkout`: another build of Synod takes the place of the others, to see what a change brings. */
function beside(checkout, wanted) {
  if (checkout === undefined) return wanted;
  if (!existsSync(join(checkout, benchModule)))
    refuse(`--against: ${checkout} has no ${benchModule}: npm run build there`);
  return wanted.map((row) => ({ ...row, against: checkout, theirs: { ...row.ours, checkout: resolve(checkout) } }));
}

function rowNamed(name) {
  return (
    [rows, ...Object.values(tables)].flat().find((row) => row.name === name) ?? refuse(`--rows: there is no ${name}`)
  );
}

/** @returns {string | undefined} The commit that is measured; undefined outside a git checkout. */
function commit() {
  const cwd = new URL('.', import.meta.url);
  const { status, stdout } = spawnSync('git', ['describe', '--always', '--dirty'], { cwd, encoding: 'utf8' });
  return status === 0 ? stdout.trim() : undefined;
}

function machine() {
  const versionOf = (command, args) => {
    try {
      return /\d+(\.\d+)+/.exec(execFileSync(command, args, { encoding: 'utf8' }))?.[0];
    } catch {
      return undefined;
    }
  };
  const { devDependencies } = createRequire(import.meta.url)('../../package.json');
  const versions = {
    etcd: () => versionOf('etcd', ['--version']),
    etcd3: () => createRequire(import.meta.url)('etcd3/package.json').version,
    Go: () => versionOf('go', ['version']),
    h2load: () => versionOf('h2load', ['--version']),
    'hashicorp/raft': () => versionOf('dpkg-query', ['-W', 'golang-github-hashicorp-raft-dev']),
    BullMQ: () => devDependencies.bullmq,
    redlock: () => devDependencies.redlock,
    ioredis: () => devDependencies.ioredis,
    Redis: () => versionOf('redis-server', ['--version']),
    OpenSSL: () => process.versions.openssl,
    TigerBeetle: () => versionOf('tigerbeetle', ['version']),
    PostgreSQL: () => versionOf('postgres', ['--version']),
    pg: () => pgVersion,
  };
  const used = {
    shared: ['Redis', 'redlock', 'BullMQ', 'ioredis'],
    kv: ['etcd', 'etcd3', 'h2load', 'Redis', 'redlock', 'ioredis'],
    distance: ['etcd'],
    replica: ['etcd', 'hashicorp/raft', 'Go'],
    tls: ['OpenSSL'],
    bank: ['TigerBeetle', 'PostgreSQL', 'pg'],
  };
  return {
    cores: availableParallelism(),
    processor: cpus()[0]?.model,
    memoryBytes: totalmem(),
    kernel: release(),
    node: process.version,
    versions: (used[table] ?? ['etcd', 'h2load'])
      .map((name) => ({ name, version: versions[name]() }))
      .filter(({ version }) => version !== undefined),
  };
}

function tell(line) {
  process.stderr.write(`${line}\n`);
}

function refuse(problem) {
  process.stderr.write(`versus: ${problem}\n${help}\n`);
  process.exit(2);
}
