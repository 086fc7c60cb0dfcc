// Runs the queries of the Grafana dashboard on Debian's Prometheus, which scrapes three key-value servers.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { openKv } from '@synod/kv';
import { findProgram, Subprocess } from '@synod/server/internal/subprocess';
import { freeAddresses, newPlace, ServerWorkspace } from '@synod/server/testing';
import { repository } from '../../tools/build/shipped.mjs';
import { debianPackages, unpack } from '../support/debian.mjs';

/** @typedef {{ metric: Record<string, string>, value: [number, string] }} Sample */

/**
 * @type {{
 *   panels: { title: string, targets: { expr: string, legendFormat: string }[] }[],
 *   templating: { list: { name: string, type: string, query: string }[] },
 * }}
 */
const dashboard = JSON.parse(readFileSync(join(repository, 'deploy/grafana/dashboard.json'), 'utf8'));
const queries = dashboard.panels.flatMap(({ title, targets }) => targets.map((target) => ({ title, ...target })));
const installed = findProgram('prometheus');
const hasPrometheus = installed !== undefined || debianPackages(['prometheus']) !== undefined;
const ids = ['S1', 'S2', 'S3'];
const timeoutMs = 120_000;

/** @type {ServerWorkspace} */
let workspace;
let prometheusAddress = '';

// Skipped only where Prometheus is neither installed nor available from Debian's packages.
(hasPrometheus ? describe : describe.skip)('on a Prometheus that scrapes a store (needs apt-get)', () => {
  beforeAll(async () => {
    workspace = new ServerWorkspace(await newPlace(3), join(repository, 'apps/kv-server/bin/synod-kv-server.js'));
    const admins = await freeAddresses(3);
    const clients = await freeAddresses(3);
    const servers = ids.map((id, i) => workspace.spawn(id, `--admin=${admins[i]}`, `--client=${clients[i]}`));
    await Promise.all(servers.map((server) => server.logged('client-port-open')));
    const prometheus = await startPrometheus(admins);
    const kv = workspace.keep(await openKv({ endpoints: clients.join(',') }));
    // A rate needs writes between two scrapes.
    const writeAndCheck = async () => {
      await kv.put('key', 'value');
      const samples = await query('changes(synod_kv_revision[5m]) >= 3');
      return samples.length === ids.length;
    };
    await prometheus.whileRunning(until(writeAndCheck, 'writes are scraped', { timeoutMs, ignoreErrors: true }));
  }, 3 * timeoutMs);

  afterAll(() => workspace.close());

  test.each(queries)('$title has numbers, and the labels of "$legendFormat"', async ({ expr, legendFormat }) => {
    const samples = await query(expr);
    expect(samples).not.toEqual([]);
    expect(samples.filter(({ value }) => !Number.isFinite(Number(value[1])))).toEqual([]);
    const labels = legendFormat.match(/(?<=\{\{)\w+/g) ?? [];
    for (const { metric } of samples) expect(Object.keys(metric)).toEqual(expect.arrayContaining([...labels]));
  });

  test('the variables offer the job and the servers', async () => {
    /** @type {Record<string, unknown>} */
    const offered = {};
    for (const variable of dashboard.templating.list.filter(({ type }) => type === 'query')) {
      const [, selector = '', label = ''] = /^label_values\((.*), (\w+)\)$/.exec(variable.query) ?? [];
      const samples = await query(selector);
      offered[variable.name] = new Set(samples.map(({ metric }) => metric[label]));
    }
    expect(offered).toEqual({ job: new Set(['synod']), server: new Set(ids) });
  });
});

test('every panel uses the data source that the reader chooses', () => {
  expect(dashboard.templating.list[0]).toMatchObject({ name: 'datasource', type: 'datasource', query: 'prometheus' });
  for (const panel of dashboard.panels) expect(panel).toHaveProperty('datasource.uid', '${datasource}');
});

/** @param {string[]} targets */
async function startPrometheus(targets) {
  const unpacked = join(workspace.directory, 'debian');
  if (!installed) unpack(['prometheus'], unpacked);
  const config = join(workspace.directory, 'prometheus.yaml');
  const job = { job_name: 'synod', scrape_interval: '2s', static_configs: [{ targets }] };
  writeFileSync(config, JSON.stringify({ scrape_configs: [job] }));
  [prometheusAddress = ''] = await freeAddresses(1);
  const flags = [
    `--config.file=${config}`,
    `--storage.tsdb.path=${join(workspace.directory, 'series')}`,
    `--web.listen-address=${prometheusAddress}`,
  ];
  const prometheus = new Subprocess(installed ?? join(unpacked, 'usr/bin/prometheus'), flags, { stdio: 'pipe' });
  workspace.keep({ close: () => prometheus.kill() });
  return prometheus;
}

/**
 * Fills in the variables as Grafana does, and asks Prometheus.
 *
 * @param {string} expression
 * @returns {Promise<Sample[]>}
 */
async function query(expression) {
  const filled = expression
    .replaceAll('$job', 'synod')
    .replaceAll('$server', '.+')
    .replaceAll('$__rate_interval', '5m');
  const response = await fetch(`http://${prometheusAddress}/api/v1/query?query=${encodeURIComponent(filled)}`);
  const text = await response.text();
  if (!response.ok) throw new Error(`${filled}: ${text}`);
  return JSON.parse(text).data.result;
}
