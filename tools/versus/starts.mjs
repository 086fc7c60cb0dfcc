// How long a new process takes. Each program is started again and again, and its output is checked each time.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { freeAddresses } from '@synod/cluster';
import { Subprocess } from '@synod/server/internal/subprocess';
import { kvUrlOf, withOwner } from './one-host.mjs';
import { run } from './processes.mjs';
import { median } from './summary.mjs';

/**
 * @typedef {import('./embedded.mjs').Use} Use
 * @typedef {{ program: 'script' | 'worker' | 'jobs' | 'ledger' | 'bullmq' | 'node', checkout?: string }} Contender
 */

const root = fileURLToPath(new URL('../..', import.meta.url));

/** @type {(contender: Contender, directory: string, use: Use) => Promise<unknown>} */
export async function withStarts({ program, checkout = root }, directory, use) {
  const data = join(directory, 'data');
  const script = join(directory, 'script.mjs');
  /** @type {(start: () => Promise<number>) => Promise<unknown>} */
  const repeat = (start) => use(({ seconds }) => repeatFor(seconds, start));

  if (program === 'ledger') {
    const config = await writeLedgerConfig(directory);
    const server = join(checkout, 'apps/paxos-server/bin/synod-paxos-server.js');
    return repeat(() => msUntilReady([server, '--config', config, '--id', 'S1', '--data', data]));
  }
  if (program === 'bullmq' || program === 'node') {
    const bullMq = pathToFileURL(createRequire(import.meta.url).resolve('bullmq'));
    const imports = program === 'bullmq' ? `import ${JSON.stringify(bullMq)};` : '';
    writeFileSync(script, `${imports} console.log('loaded');`);
    return repeat(() => msUntilExit([script], /loaded/));
  }

  writeFileSync(script, invoicesScript(checkout, data));
  await msUntilExit([script], /ran: true/);
  const startScript = () => msUntilExit([script], /ran: false/);
  if (program === 'script') return repeat(startScript);
  const listJobs = () =>
    msUntilExit([join(checkout, 'apps/cli/bin/synod.js'), 'kv', 'jobs', '--data', data], /invoices/);
  return withOwner(checkout, data, () => repeat(program === 'jobs' ? listJobs : startScript));
}

/** @type {(checkout: string, data: string) => string} The program of the README. */
function invoicesScript(checkout, data) {
  return `
    import { defineJob, openKv } from ${JSON.stringify(kvUrlOf(checkout))};
    const kv = await openKv({ dataDirectory: ${JSON.stringify(data)}, shared: true });
    const { ran } = await defineJob(kv, 'invoices', () => {}).run('2027-01-04');
    console.log('ran: ' + ran);
    await kv.close();`;
}

/** @type {(directory: string) => Promise<string>} Resolves to the file. */
async function writeLedgerConfig(directory) {
  const [address] = await freeAddresses(1);
  const file = join(directory, 'cluster.yaml');
  writeFileSync(file, JSON.stringify({ cluster: 'versus', servers: [{ id: 'S1', address }] })); // JSON is YAML
  return file;
}

/** @type {(seconds: number, start: () => Promise<number>) => Promise<{ startMs: number }>} */
async function repeatFor(seconds, start) {
  const end = performance.now() + seconds * 1000;
  const times = [];
  while (performance.now() < end) times.push(await start());
  return { startMs: median(times) };
}

/** @type {(args: string[], expected: RegExp) => Promise<number>} */
async function msUntilExit(args, expected) {
  const began = performance.now();
  assert.match(await run(process.execPath, args), expected);
  return performance.now() - began;
}

/** @type {(args: string[]) => Promise<number>} Stopping the server is not counted. */
async function msUntilReady(args) {
  const began = performance.now();
  const server = new Subprocess(process.execPath, args, { stdio: ['ignore', 'pipe', 'pipe'] });
  const ready = new Promise((resolve) => {
    assert(server.child.stdout);
    createInterface(server.child.stdout).on('line', (line) => {
      if (line.includes('server-started')) resolve(undefined);
    });
  });
  try {
    await server.whileRunning(ready);
    return performance.now() - began;
  } finally {
    await server.stop();
  }
}
