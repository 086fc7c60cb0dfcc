// The files in deploy/ must fit the servers: their commands, flags, routes and exit codes.
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from '@jest/globals';
import { parse, parseAllDocuments } from 'yaml';
import { freePorts } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { Subprocess } from '@synod/server/internal/subprocess';
import { parseArguments as ledgerFlags } from '../apps/paxos-server/src/arguments.ts';
import { parseArguments as registerFlags } from '../apps/register-server/src/arguments.ts';
import { exitCodes } from '../packages/server/src/process/exit-codes.ts';
import { run } from './versus/processes.mjs';

const root = fileURLToPath(new URL('..', import.meta.url));
const read = (path) => readFileSync(join(root, path), 'utf8');
const { bin } = JSON.parse(read('package.json'));
const unit = read('deploy/synod@.service').replaceAll('\\\n', '');
const setting = (name) => new RegExp(`^${name}=(.*)$`, 'm').exec(unit)[1].split(/ +/);
const objects = parseAllDocuments(read('deploy/kubernetes.yaml')).map((document) => document.toJS());
const { ConfigMap, Service, StatefulSet, PodDisruptionBudget } = Object.fromEntries(objects.map((it) => [it.kind, it]));
const pod = StatefulSet.spec.template;
const [container] = pod.spec.containers;
const portOf = (name) => container.ports.find((port) => port.name === name).containerPort;
const mountOf = (name) => container.volumeMounts.find((mount) => mount.name === name).mountPath;
const pods = Array.from({ length: StatefulSet.spec.replicas }, (_, i) => `${StatefulSet.metadata.name}-${i}`);

test.each([
  ['register', registerFlags],
  ['ledger', ledgerFlags],
])('the %s server accepts the flags of the unit and of the pod, and stores data where it may write', (_, flagsOf) => {
  const [, command, ...args] = setting('ExecStart');
  expect(Object.keys(bin)).toEqual(expect.arrayContaining([command, ...container.command]));
  expect(flagsOf(args)).toMatchObject({ id: '%i', data: `/var/lib/${setting('StateDirectory')[0]}` });
  const flags = flagsOf(container.args);
  expect(flags).toMatchObject({ listen: `0.0.0.0:${portOf('grpc')}`, admin: `0.0.0.0:${portOf('admin')}` });
  expect(dirname(flags.data)).toBe(mountOf('data'));
});

test('systemd does not restart a server that needs an operator', () => {
  const { configuration, dataDirectory, diskLost } = exitCodes;
  expect(setting('RestartPreventExitStatus').map(Number)).toEqual([configuration, dataDirectory, diskLost]);
});

test('the configured servers are the pods, at the names that the service gives them', () => {
  const { name, namespace } = Service.metadata;
  const addressOf = (id) => `${id}.${name}.${namespace}.svc:${portOf('grpc')}`;
  expect(parse(ConfigMap.data['cluster.yaml']).servers).toEqual(pods.map((id) => ({ id, address: addressOf(id) })));
  expect(StatefulSet.spec).toMatchObject({ serviceName: name, podManagementPolicy: 'Parallel' });
  expect(Service.spec).toMatchObject({ publishNotReadyAddresses: true, selector: pod.metadata.labels });
  expect(PodDisruptionBudget.spec.selector.matchLabels).toEqual(pod.metadata.labels);
});

test('only evictions stop pods, one at a time, and the manual advises no rollout by the controller', () => {
  expect(StatefulSet.spec.updateStrategy.type).toBe('OnDelete');
  expect(PodDisruptionBudget.spec.maxUnavailable).toBe(1);
  expect(container.readinessProbe.httpGet.path).toBe('/readyz');
  expect(read('docs/operating/deploying.md')).not.toMatch(/rollout (restart|status) statefulset/);
});

test('the image and the pod have the same user, ports and data directory', () => {
  const { runAsUser, runAsGroup } = pod.spec.securityContext;
  expect(read('deploy/Dockerfile').split('\n')).toEqual(
    expect.arrayContaining([
      `USER ${runAsUser}:${runAsGroup}`,
      `EXPOSE ${portOf('grpc')} ${portOf('admin')}`,
      `VOLUME ${mountOf('data')}`,
    ]),
  );
});

test('a pod without peers starts on its volumes, is live but not ready, and stops cleanly on SIGTERM', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'synod-deploy-'));
  const [admin, ...ports] = await freePorts(1 + pods.length);
  const config = ConfigMap.data['cluster.yaml'].replace(/synod-(\d)\.[\w.]+:\d+/g, (_, i) => `127.0.0.1:${ports[i]}`);
  const args = container.args.map((arg) =>
    arg
      .replace('=/', `=${directory}/`)
      .replace(`$(${container.env[0].name})`, pods[0])
      .replace(`0.0.0.0:${portOf('grpc')}`, `127.0.0.1:${ports[0]}`)
      .replace(`0.0.0.0:${portOf('admin')}`, `127.0.0.1:${admin}`),
  );
  const probe = async ({ httpGet }) => (await fetch(`http://127.0.0.1:${admin}${httpGet.path}`)).status;
  let server;
  try {
    mkdirSync(join(directory, mountOf('config')), { recursive: true });
    writeFileSync(join(directory, mountOf('config'), 'cluster.yaml'), config);
    await run(process.execPath, [join(root, bin.synod), 'certs', '--out', join(directory, mountOf('tls')), ...pods]);
    server = new Subprocess(process.execPath, [join(root, bin[container.command[0]]), ...args], {
      stdio: ['ignore', 'ignore', 'inherit'],
    });
    await until(async () => (await probe(container.startupProbe)) === 200, 'the startup probe succeeds', {
      ignoreErrors: true,
    });
    expect([await probe(container.livenessProbe), await probe(container.readinessProbe)]).toEqual([200, 503]);
    expect(await server.kill('SIGTERM')).toEqual({ code: exitCodes.stopped, signal: null });
  } finally {
    await server?.kill();
    rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
  }
});
