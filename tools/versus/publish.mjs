// `npm run versus -- --publish` keeps the report in docs/samples and writes its table into the performance page.
// `node tools/versus/publish.mjs` writes the table again from the kept report.
import { readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { format, resolveConfig } from 'prettier';
import { markdownTable } from './summary.mjs';

const root = new URL('../../', import.meta.url);
const path = (file) => fileURLToPath(new URL(file, root));
const kept = path('docs/samples/versus.json');

/** The page that holds the table, between two comments. */
export const page = path('docs/reference/performance.md');

export function readReport() {
  return JSON.parse(readFileSync(kept, 'utf8'));
}

/** The text of the page with the table of this report. */
export async function pageWith(report) {
  const text = readFileSync(page, 'utf8');
  const [begin, end] = ['<!-- versus: written by npm run versus -->', '<!-- /versus -->'];
  const [from, to] = [text.indexOf(begin), text.indexOf(end)];
  if (from < 0 || to < from) throw new Error(`${page} has no part between ${begin} and ${end}`);
  const parts = [text.slice(0, from + begin.length), provenance(report), markdownTable(report.results).join('\n')];
  return formatted([...parts, text.slice(to)].join('\n\n'), page, 'markdown');
}

async function formatted(text, file, parser) {
  return format(text, { ...(await resolveConfig(file)), parser });
}

/** Keeps the report and writes its table. */
export async function publish(report) {
  writeFileSync(kept, await formatted(JSON.stringify(withoutNotes(report)), kept, 'json'));
  writeFileSync(page, await pageWith(report));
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
  const figures = ({ perSecond, p50, p99 }) => ({ perSecond, p50, p99 });
  const results = report.results.map(({ row, pairs = [], ...result }) => ({
    row: { ...row, ours: undefined, theirs: undefined },
    ...result,
    pairs: pairs.map(({ ours, theirs }) => ({ ours: figures(ours), theirs: figures(theirs) })),
  }));
  return { ...report, results };
}

if (process.argv[1] === fileURLToPath(import.meta.url)) await publish(readReport());
