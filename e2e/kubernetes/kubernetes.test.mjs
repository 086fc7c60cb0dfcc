// deploy/kubernetes.yaml and the procedures of docs/operating/deploying.md, on a real control plane on loopback.
// There are no nodes: the tests play the kubelet, which reports whether a pod is ready and removes one that has stopped.
import { execFile } from 'node:child_process';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { freePorts } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { Subprocess } from '@synod/server/internal/subprocess';
import { condaPrograms, hasMicromamba } from '../support/conda.mjs';
import { repository } from '../../tools/build/shipped.mjs';

const timeoutMs = 10 * 60_000;
jest.setTimeout(timeoutMs);

const manifest = readFileSync(join(repository, 'deploy', 'kubernetes.yaml'), 'utf8');
const names = ['synod-0', 'synod-1', 'synod-2'];
const services = [];
let folder;
let env;
let namespace;

const eventually = (holds) => until(holds, String(holds), { timeoutMs: timeoutMs / 2 });
const run = (command, ...args) => promisify(execFile)(command, args, { cwd: folder, env });
const kubectl = async (...args) => (await run('kubectl', '--namespace', namespace, ...args)).stdout;
const get = async (what) => JSON.parse(await kubectl('get', what, '--output=json'));
const pods = async () => (await get('pods')).items;
const running = async () => (await pods()).filter(({ metadata }) => !metadata.deletionTimestamp);
const uids = async () => (await running()).map(({ metadata }) => metadata.uid);
const restartPods = (...args) => run(join(repository, 'deploy', 'restart-pods.sh'), namespace, ...args);

async function withFile(text, ...args) {
  writeFileSync(join(folder, 'input'), text);
  await kubectl(...args, '--filename=input');
}

/** Applies a manifest in this test's namespace, and waits until the controller has acted on it. */
async function apply(text) {
  await withFile(text.replaceAll('namespace: synod', `namespace: ${namespace}`), 'apply');
  await eventually(async () => {
    const { metadata, status } = await get('statefulset/synod');
    return status.observedGeneration === metadata.generation;
  });
}

/** A ready pod has been so for long, which spares the test the wait of `minReadySeconds`. */
function report(name, isReady) {
  const conditions = [
    { type: 'Ready', status: isReady ? 'True' : 'False', lastTransitionTime: '2020-01-01T00:00:00Z' },
  ];
  const patch = JSON.stringify({ status: { phase: 'Running', conditions } });
  return kubectl('patch', 'pod', name, '--subresource=status', '--patch', patch);
}

async function untilHealthy(count) {
  await eventually(async () => (await get('statefulset/synod')).status.availableReplicas === count);
  await eventually(async () => (await get('pdb/synod')).status.currentHealthy === count);
}

async function start(name, isReady = true) {
  await eventually(async () => (await running()).some(({ metadata }) => metadata.name === name));
  await withFile(JSON.stringify({ apiVersion: 'v1', kind: 'Binding', metadata: { name }, target: { name } }), 'create');
  await report(name, isReady);
}

/** No pod is reported ready before all exist, because the servers need each other. */
async function startAll() {
  await eventually(async () => (await running()).length === names.length);
  for (const name of names) await start(name);
  await untilHealthy(3);
}

/** Waits until a pod is stopping, checks that it is the only one, and starts its successor. */
async function replace(name, isReady = true) {
  const stopping = async () =>
    (await pods()).flatMap(({ metadata }) => (metadata.deletionTimestamp ? metadata.name : []));
  await eventually(async () => (await stopping()).length > 0);
  expect(await stopping()).toEqual([name]);
  await kubectl('delete', 'pod', name, '--force');
  await start(name, isReady);
}

const withFlag = (flag) => manifest.replace(/^( +- )--admin=.*\n/m, `$&$1${flag}\n`);
const haveFlag = async (flag) => (await pods()).map(({ spec }) => spec.containers[0].args.includes(flag));

async function startControlPlane() {
  folder = mkdtempSync(join(tmpdir(), 'synod-kubernetes-'));
  const PATH = [...['etcd', 'kubernetes-server', 'kubernetes-client'].map(condaPrograms), process.env.PATH].join(
    delimiter,
  );
  env = { PATH, HOME: folder, KUBECONFIG: join(folder, 'kubeconfig') };
  const launch = (command, flags) => {
    const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
    services.unshift(new Subprocess(command, args, { cwd: folder, env: { ...process.env, ...env } }));
    return services[0];
  };
  const [port, ...etcdPorts] = await freePorts(3);
  const [clientUrl, peerUrl] = etcdPorts.map((it) => `http://127.0.0.1:${it}`);
  const token = randomUUID();
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  writeFileSync(join(folder, 'key.pem'), privateKey.export({ type: 'sec1', format: 'pem' }));
  writeFileSync(join(folder, 'tokens.csv'), `${token},operator,1,system:masters\n`);
  const kubeconfig = {
    clusters: [
      { name: 'test', cluster: { server: `https://127.0.0.1:${port}`, 'certificate-authority': 'apiserver.crt' } },
    ],
    users: [{ name: 'test', user: { token } }],
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
    'current-context': 'test',
  };
  writeFileSync(env.KUBECONFIG, JSON.stringify(kubeconfig));

  launch('etcd', { 'listen-client-urls': clientUrl, 'advertise-client-urls': clientUrl, 'listen-peer-urls': peerUrl });
  const api = launch('kube-apiserver', {
    'etcd-servers': clientUrl,
    'bind-address': '127.0.0.1',
    'secure-port': port,
    'advertise-address': '127.0.0.1',
    'endpoint-reconciler-type': 'none',
    'cert-dir': folder,
    'token-auth-file': 'tokens.csv',
    'service-account-issuer': 'synod',
    'service-account-key-file': 'key.pem',
    'service-account-signing-key-file': 'key.pem',
  });
  await api.whileRunning(eventually(() => run('kubectl', 'get', '--raw=/readyz').catch(() => false)));
  launch('kube-controller-manager', {
    kubeconfig: env.KUBECONFIG,
    controllers: 'statefulset,disruption,serviceaccount,pvc-protection',
    'leader-elect': false,
    'secure-port': 0,
  });
}

(hasMicromamba ? describe : describe.skip)('on a Kubernetes control plane (needs micromamba)', () => {
  beforeAll(startControlPlane);
  afterAll(async () => {
    for (const service of services) await service.kill();
    rmSync(folder, { recursive: true, force: true });
  });
  beforeEach(async () => {
    namespace = `synod-${randomUUID()}`;
    await kubectl('create', 'namespace', namespace);
    await kubectl('label', 'namespace', namespace, 'pod-security.kubernetes.io/enforce=restricted');
    await eventually(async () => (await get('serviceaccounts')).items.length > 0);
  });

  test('a first start and a restart of all create three pods before any is ready', async () => {
    await apply(manifest);
    await startAll();
    const before = await uids();
    await kubectl('delete', 'pods', '--selector=app.kubernetes.io/name=synod', '--force');
    await startAll();
    expect(new Set([...before, ...(await uids())]).size).toBe(6);
  });

  test('a rollout stops no second pod while one is down, and completes once that one is back', async () => {
    await apply(manifest);
    await startAll();
    await report('synod-1', false);
    await untilHealthy(2);
    const before = await uids();
    await apply(withFlag('--quiet'));
    expect(await uids()).toEqual(before);

    const stuck = expect(restartPods('5')).rejects.toThrow('synod-1 is not ready after 5 s');
    await Promise.all([stuck, replace('synod-1', false)]);
    expect(await uids()).toEqual([before[0], expect.not.stringMatching(before[1]), before[2]]);

    const kubelet = async () => {
      for (const name of ['synod-1', 'synod-0', 'synod-2']) await replace(name);
    };
    await Promise.all([restartPods(), kubelet()]);
    expect(await haveFlag('--quiet')).toEqual([true, true, true]);
  });

  test('a rollout halts when another pod fails in the middle of it', async () => {
    await apply(manifest);
    await startAll();
    const [, ...others] = await uids();
    const kubelet = async () => {
      await replace('synod-0', false);
      await report('synod-2', false);
      await report('synod-0', true);
    };
    await Promise.all([expect(restartPods('20')).rejects.toThrow('after 20 s; no further pod was stopped'), kubelet()]);
    expect((await uids()).slice(1)).toEqual(others);
  });

  test('a lost volume is mended with --replacement on that pod alone', async () => {
    await apply(manifest);
    await startAll();
    await report('synod-0', false);
    const [, ...others] = await uids();
    const claim = async () => (await get('pvc/data-synod-0')).metadata.uid;
    const lost = await claim();
    await apply(withFlag('--replacement'));
    await kubectl('delete', 'pvc/data-synod-0', 'pod/synod-0', '--wait=false');
    await replace('synod-0');
    await untilHealthy(3);
    await apply(manifest);
    expect(await claim()).not.toBe(lost);
    expect(await haveFlag('--replacement')).toEqual([true, false, false]);
    expect((await uids()).slice(1)).toEqual(others);
  });

  test('the manifest applies over one with rolling updates, and restarts nothing', async () => {
    await apply(manifest.replace(/^ {2}updateStrategy:.*\n( {4}.*\n)*/m, ''));
    await startAll();
    expect((await get('statefulset/synod')).spec.updateStrategy.type).toBe('RollingUpdate');
    const before = await uids();
    await apply(withFlag('--quiet'));
    expect(await uids()).toEqual(before);
  });
});
