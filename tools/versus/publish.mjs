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
export const tables = ['versus', 'versus-shared', 'versus-kv', 'versus-kv-more', 'versus-replica', 'versus-tls'];

/** The rows of the key-value store that help to choose a product. The others are for maintainers. */
const headlines = [
  ...['kv-put-256', 'kv-put-1', 'kv-redlock-64', 'kv-redlock-1'],
  ...['kv-client-put', 'kv-client-put-h2load', 'kv-remote-put', 'kv-client-get', 'kv-client-get-h2load', 'kv-freezes'],
  ...['kv-large-16k', 'kv-large-100k', 'kv-large-1m', 'kv-large-1m-32', 'kv-idle'],
];

/** The page that holds a table, between two comments. */
export function pageOf(table) {
  return path(table === 'versus-kv-more' ? 'docs/reference/performance.md' : 'docs/reference/performance.md');
}

/** Returns undefined if the table was never published. */
export function readReport(table = 'versus') {
  return existsSync(kept(table)) ? JSON.parse(readFileSync(kept(table), 'utf8')) : undefined;
}

/** The text of a table's page with this report. */
export async function pageWith(report, table) {
  const page = pageOf(table);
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

/** The rows of the key-value store go to two tables. One for which the report has no row stays as it is. */
export async function publish(report, table) {
  const tableOf = ({ row }) => (table === 'versus-kv' && !headlines.includes(row.name) ? 'versus-kv-more' : table);
  for (const part of new Set(report.results.map(tableOf))) {
    const results = report.results.filter((result) => tableOf(result) === part);
    await writeTable({ ...report, results }, part);
  }
}

/** Keeps the report and writes its table. */
async function writeTable(report, table) {
  if (report) writeFileSync(kept(table), await formatted(JSON.stringify(withoutNotes(report)), kept(table)));
  writeFileSync(pageOf(table), await pageWith(report, table));
}

function provenance({ date, commit, command, machine }) {
  const { cores, processor, memoryBytes, kernel, node, versions } = machine;
  const others = versions.map(({ name, version }) => `${name} ${version}`).join(', ');
  return (
    `Measured on ${date.slice(0, 10)}${commit ? ` at commit ${commit}` : ''} with \`${command}\`. Machine: ${cores} cores ` +
    `(${processor.trim()}), ${Math.round(memoryBytes / 2 ** 30)} GiB, Linux ${kernel.split('.', 2).join('.')}; Node ${node.slice(1)}, ${others}.`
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
  for (const table of tables) await writeTable(readReport(table), table);
}
