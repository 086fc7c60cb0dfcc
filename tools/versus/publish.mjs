// `npm run versus -- --publish` keeps the report in docs/samples and writes its table into the performance page.
// `node tools/versus/publish.mjs` writes the tables again from the kept reports.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { format } from 'oxfmt';
import { markdownTable } from './summary.mjs';

const root = new URL('../../', import.meta.url);
const path = (file) => fileURLToPath(new URL(file, root));
const kept = (table) => path(`docs/samples/${table}.json`);

/** Each table has its own report and its own part of the page. */
export const tables = [
  'versus',
  'versus-shared',
  'versus-kv',
  'versus-distance',
  'versus-replica',
  'versus-tls',
  'versus-bank',
];

/** The page that holds each table between two comments. */
export const page = path('docs/reference/performance.md');

/** Returns undefined if the table was never published. */
export function readReport(table = 'versus') {
  return existsSync(kept(table)) ? JSON.parse(readFileSync(kept(table), 'utf8')) : undefined;
}

/** The text of the page with this report in a table. */
export async function pageWith(report, table) {
  const text = readFileSync(page, 'utf8');
  const [begin, end] = [`<!-- ${table}: written by npm run versus -->`, `<!-- /${table} -->`];
  const [from, to] = [text.indexOf(begin), text.indexOf(end)];
  if (from < 0 || to < from) throw new Error(`${page} has no part between ${begin} and ${end}`);
  const parts = report ? [provenance(report), markdownTable(report.results).join('\n')] : ['No run is published yet.'];
  return formatted([text.slice(0, from + begin.length), ...parts, text.slice(to)].join('\n\n'), page);
}

async function formatted(text, file) {
  const options = JSON.parse(readFileSync(path('.oxfmtrc.json'), 'utf8'));
  const { code, errors } = await format(file, text, options);
  if (errors.length > 0) throw new Error(`${file} cannot be formatted: ${errors[0]?.message}`);
  return code;
}

/** Keeps the report and writes its table. Rows that the report lacks stay as they were published. */
export async function publish(measured, table) {
  const report = measured && withEarlierRows(measured, readReport(table));
  if (report) writeFileSync(kept(table), await formatted(JSON.stringify(withoutNotes(report)), kept(table)));
  writeFileSync(page, await pageWith(report, table));
}

/**
 * Adds the results of an earlier report whose rows were not measured again. Each of them says in `earlier` when it was
 * measured, and follows the row that it followed before. The versions of the systems that only those rows name stay too.
 */
export function withEarlierRows(report, earlierReport) {
  if (!earlierReport) return report;
  const { date, commit } = earlierReport;
  const results = [...report.results];
  let place = 0;
  for (const result of earlierReport.results) {
    const index = results.findIndex(({ row }) => row.name === result.row.name);
    if (index < 0) results.splice(place, 0, { earlier: { date, commit }, ...result });
    place = index < 0 ? place + 1 : index + 1;
  }
  if (results.length === report.results.length) return report;
  return { ...report, machine: withEarlierVersions(report.machine, earlierReport.machine), results };
}

function withEarlierVersions(machine, earlierMachine) {
  const names = new Set(machine.versions.map(({ name }) => name));
  const earlierVersions = earlierMachine.versions.filter(({ name }) => !names.has(name));
  return { ...machine, versions: [...machine.versions, ...earlierVersions] };
}

function originOf({ date, commit }) {
  return `on ${date.slice(0, 10)}${commit ? ` at commit ${commit}` : ''}`;
}

function provenance(report) {
  const { command, machine, results } = report;
  const earlier = new Set(results.flatMap((result) => (result.earlier ? [originOf(result.earlier)] : [])));
  const earlierRows = earlier.size > 0 ? ` Rows with † were measured ${[...earlier].join(', or ')}.` : '';
  const { cores, processor, memoryBytes, kernel, node, versions } = machine;
  const others = versions.map(({ name, version }) => `${name} ${version}`).join(', ');
  return (
    `Measured ${originOf(report)} with \`${command}\`. Machine: ${cores} cores ` +
    `(${processor.trim()}), ${Math.round(memoryBytes / 2 ** 30)} GiB, Linux ${kernel.split('.', 2).join('.')}; Node ${node.slice(1)}, ${others}.${earlierRows}`
  );
}

/** Figures of all runs; what they had to remark stands in the summaries once. */
function withoutNotes(report) {
  const figures = (run) => ({ ...run, notes: undefined, answered: undefined });
  const results = report.results.map(({ row, pairs = [], ...result }) => ({
    row: { ...row, ours: undefined, theirs: undefined },
    ...result,
    pairs: pairs.map(({ ours, theirs }) => ({ ours: figures(ours), theirs: figures(theirs) })),
  }));
  return { ...report, results };
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  for (const table of tables) await publish(readReport(table), table);
}
