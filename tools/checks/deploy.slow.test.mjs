// The files in deploy/ must fit the servers: their commands, flags, routes and exit codes.
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, describe, expect, test } from '@jest/globals';
import { parse, parseAllDocuments } from 'yaml';
import { freePorts } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { openKv } from '@synod/kv';
import { Subprocess } from '@synod/server/internal/subprocess';
import { parseArguments as kvFlags } from '../../apps/kv-server/src/arguments.ts';
import { parseArguments as ledgerFlags } from '../../apps/paxos-server/src/arguments.ts';
import { parseArguments as registerFlags } from '../../apps/register-server/src/arguments.ts';
import { exitCodes } from '../../packages/server/src/process/exit-codes.ts';
import { run } from '../versus/processes.mjs';

const root = fileURLToPath(new URL('../..', import.meta.url));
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

test('the unit of the key-value store starts its server, and is confined like the other unit', () => {
  const kvUnit = read('deploy/synod-kv@.service').replaceAll('\\\n', '');
  const [, command, ...args] = /^ExecStart=(.*)$/m.exec(kvUnit)[1].split(/ +/);
  expect(command).toBe('synod-kv-server');
  const data = `/var/lib/${setting('StateDirectory')[0]}`;
  expect(kvFlags(args)).toMatchObject({ id: '%i', data, client: '0.0.0.0:2379' });
  const shared = (text) => text.match(/^(?!Description|ExecStart|SyslogIdentifier|TimeoutStopSec)\w+=.*/gm);
  expect(shared(kvUnit)).toEqual(shared(unit));
});

test('systemd does not restart a server that needs an operator', () => {
  const { configuration, dataDirectory, diskLost } = exitCodes;
  expect(setting('RestartPreventExitStatus').map(Number)).toEqual([configuration, dataDirectory, diskLost]);
});

test('systemd restarts a server that has exited with 0, as it does after SIGHUP', () => {
  expect(setting('Restart')).toEqual(['always']);
});

test("the manual's restore first gives the unit's user the data directory and the backup", () => {
  const [, steps] = /```sh\n([^`]*runuser[^`]*)```/.exec(read('docs/operating/backups.md'));
  const [makeDirectory, copyBackup, restore] = steps.replaceAll(/ \\\n +/g, ' ').split('\n');
  const [user] = setting('User');
  const data = `/var/lib/${setting('StateDirectory')[0].replace('%i', 'S1')}`;
  const backup = copyBackup.split(' ').at(-1);
  expect(makeDirectory).toMatch(new RegExp(`^install -d -o ${user} .* ${data}$`));
  expect(copyBackup).toMatch(new RegExp(`^install -o ${user} `));
  expect(restore).toMatch(new RegExp(`^runuser -u ${user} -- synod restore ${backup} .* --data ${data} `));
});

test.each(['kubernetes.yaml', 'kubernetes-kv.yaml'])('the pods of %s have TMPDIR on their writable volume', (file) => {
  const documents = parseAllDocuments(read(`deploy/${file}`)).map((document) => document.toJS());
  const { spec } = documents.find(({ kind }) => kind === 'StatefulSet');
  const [{ env, volumeMounts }] = spec.template.spec.containers;
  const [claim] = spec.volumeClaimTemplates;
  const temporary = env.find(({ name }) => name === 'TMPDIR');
  expect(volumeMounts).toContainEqual({ name: claim.metadata.name, mountPath: temporary?.value });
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

test('a pod without peers starts on its volumes, is live but not ready, and stops cleanly on SIGTERM (large)', async () => {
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

describe('the key-value store', () => {
  const [clients, peers, budget, set] = parseAllDocuments(read('deploy/kubernetes-kv.yaml')).map((it) => it.toJS());
  const [instance] = set.spec.template.spec.containers;
  const podArgsIn = (namespace) => instance.args.map((arg) => arg.replace('$(POD_NAMESPACE)', namespace));
  const podArgs = podArgsIn(set.metadata.namespace);
  const services = Object.entries(parse(read('deploy/compose.yaml'), { merge: true }).services);
  const nameOf = ({ metadata }) => `${metadata.name}.${metadata.namespace}.svc`;
  const cleanups = [];
  afterEach(async () => {
    for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
  });

  function newDirectory() {
    const directory = mkdtempSync(join(tmpdir(), 'synod-deploy-'));
    cleanups.push(() => rmSync(directory, { recursive: true, force: true, maxRetries: 5 }));
    return directory;
  }

  function start(file, args, env) {
    const options = { env: { ...process.env, ...env }, stdio: ['ignore', 'pipe', 'inherit'] };
    const started = Object.assign(new Subprocess(process.execPath, [join(root, file), ...args], options), {
      stdout: '',
    });
    started.child.stdout.on('data', (text) => (started.stdout += text));
    cleanups.push(() => started.kill());
    return started;
  }

  async function connect(port, tls) {
    const kv = await openKv({ endpoints: `127.0.0.1:${port}`, tls, timeoutMs: 60_000 });
    cleanups.push(() => kv.close());
    return kv;
  }

  /** Issues certificates as the manual does, and returns a client's. */
  async function issue(out) {
    const names = [nameOf(peers), '--host', nameOf(clients), '--client', 'admin'];
    expect(read('docs/operating/deploying.md')).toContain(names.join(' '));
    await run(process.execPath, [join(root, bin.synod), 'certs', '--out', out, ...names, '--host', '127.0.0.1']);
    const [ca, cert, key] = ['ca.pem', 'admin.pem', 'admin.key'].map((name) => readFileSync(join(out, name)));
    return { ca, cert, key };
  }

  const get = (port, path = '/') => fetch(`http://127.0.0.1:${port}${path}`);
  const eventually = (holds, what) => until(holds, what, { ignoreErrors: true });

  test('pods discover each other before they are ready, and clients reach only ready ones', () => {
    const { labels } = set.spec.template.metadata;
    expect(kvFlags(podArgs)).toMatchObject({
      address: `$(${instance.env[0].name}):${peers.spec.ports[0].port}`,
      discover: `${nameOf(peers)}:${peers.spec.ports[0].port}`,
      client: `0.0.0.0:${clients.spec.ports[0].port}`,
    });
    expect(peers.spec).toMatchObject({ clusterIP: 'None', publishNotReadyAddresses: true, selector: labels });
    expect(clients.spec).toEqual({ selector: labels, ports: expect.anything() });
    expect(set.spec).toMatchObject({ serviceName: peers.metadata.name, podManagementPolicy: 'Parallel' });
    expect(budget.spec).toEqual({ maxUnavailable: 1, selector: { matchLabels: labels } });
    expect(read('deploy/restart-pods.sh')).toContain(`statefulset/${set.metadata.name} `);
  });

  test('pods in another namespace have their own cluster name, peers and certificate', () => {
    const variable = instance.env.find(({ name }) => name === 'POD_NAMESPACE');
    expect(variable.valueFrom.fieldRef.fieldPath).toBe('metadata.namespace');
    const args = podArgsIn('staging');
    expect(kvFlags(args)).toMatchObject({ cluster: 'staging', discover: 'synod.staging.svc:7001' });
    expect(args.join(' ')).not.toContain(set.metadata.namespace);
  });

  test('the compose project names the cluster, with the released name as its default', () => {
    expect(parse(read('deploy/compose.yaml')).name).toBe('synod');
    for (const [, { command }] of services) {
      expect(command.at(-1)).toContain('--cluster=${SYNOD_CLUSTER:-${COMPOSE_PROJECT_NAME}} ');
    }
  });

  test('pods and compose services get the time to stop that the manual asks for', () => {
    const [, seconds] = /Allow (\d+) seconds before SIGKILL/.exec(read('docs/guides/shutting-down.md'));
    expect(set.spec.template.spec.terminationGracePeriodSeconds).toBe(Number(seconds));
    for (const [, service] of services) expect(service.stop_grace_period).toBe(`${seconds}s`);
  });

  test.each(services)('the compose service %s discovers all, and has a volume of its own', (name, service) => {
    const [, command, ...args] = service.command.at(-1).replace('$$HOSTNAME', service.hostname).split(' ');
    const { address, discover, data, admin } = kvFlags(args);
    expect([command]).toEqual(instance.command);
    expect([address, discover]).toEqual([`${name}:7001`, services.map(([other]) => `${other}:7001`).join()]);
    expect(service.volumes).toEqual([`${name}:${dirname(data)}`]);
    expect(service.healthcheck.test.at(-1)).toContain(`:${admin.split(':')[1]}/readyz`);
  });

  test.each(services)('the compose service %s has TMPDIR on its writable volume', (name, service) => {
    expect(service.volumes).toContain(`${name}:${service.environment?.TMPDIR}`);
  });

  test.each([
    ['--cluster=app', '--cluster needs --discover'],
    ['--discover=peers:7001', '--discover needs --cluster and --address'],
    ['--no-found', '--no-found needs --discover'],
    ['--id=S1', '--id needs --config or --discover'],
    ['--config=cluster.yaml', '--config needs --id'],
    ['--tls-ca=ca.pem', '--tls-ca needs --tls-cert'],
  ])('a server with only %s is refused, and does not run alone', (flag, message) => {
    expect(() => kvFlags(['--data=data', flag])).toThrow(message);
  });

  test('pods with one certificate found a cluster, and a further one gets the keys (large)', async () => {
    const directory = newDirectory();
    const tls = await issue(join(directory, instance.volumeMounts.find(({ name }) => name === 'tls').mountPath));
    const ports = await freePorts(12);
    const startPod = async (i) => {
      const [peer, client, admin] = [ports[i], ports[4 + i], ports[8 + i]];
      const args = podArgs.map((arg) =>
        arg
          .replace('=/', `=${directory}/`)
          .replace(/\/data$/, `/data${i}`)
          .replace('$(POD_IP):7001', `127.0.0.1:${peer}`)
          .replace(`${nameOf(peers)}:7001`, String(ports.slice(0, 3).map((port) => `127.0.0.1:${port}`)))
          .replace('0.0.0.0:2379', `127.0.0.1:${client}`)
          .replace('0.0.0.0:8001', `127.0.0.1:${admin}`),
      );
      const server = start(bin[instance.command[0]], args);
      await eventually(async () => (await get(admin, instance.readinessProbe.httpGet.path)).ok, `pod ${i} is ready`);
      return { server, kv: await connect(client, tls) };
    };
    const [first, second] = await Promise.all([0, 1, 2].map(startPod));
    await first.kv.put('k', 'v');
    const fourth = await startPod(3);
    // Without the hand-over of a vote, the second stop would end the majority.
    for (const { server } of [first, second]) expect((await server.kill('SIGTERM')).code).toBe(exitCodes.stopped);
    expect((await fourth.kv.get('k')).value).toBe('v');
  });

  test('a server that runs alone applies its access file, and keeps a write through a kill (large)', async () => {
    const directory = newDirectory();
    const [tls, [port]] = [await issue(directory), await freePorts(1)];
    writeFileSync(join(directory, 'access.yaml'), 'clients: { admin: { write: [own/*] } }');
    const own = nameOf(peers);
    const files = ['data=data', 'access=access.yaml', 'tls-ca=ca.pem', `tls-cert=${own}.pem`, `tls-key=${own}.key`];
    const args = [`--client=127.0.0.1:${port}`, ...files.map((file) => `--${file.replace('=', `=${directory}/`)}`)];
    const server = start(bin['synod-kv-server'], args);
    const kv = await connect(port, tls);
    await expect(kv.put('other', 'v')).rejects.toMatchObject({ code: 'permission_denied' });
    await kv.put('own/k', 'v');
    await server.kill('SIGKILL');
    start(bin['synod-kv-server'], args);
    expect((await kv.get('own/k')).value).toBe('v');
  });

  test('the example service grows from one instance to three, shares its greeting, and hands on its job (large)', async () => {
    const [directory, ports] = [newDirectory(), await freePorts(6)];
    const addresses = ports.splice(3).map((port) => `127.0.0.1:${port}`);
    const serve = (i, env) =>
      start('examples/kv/service.mjs', [], {
        DATA: join(directory, `${i}`),
        HOST: '127.0.0.1',
        PORT: ports[i],
        ...env,
      });
    const greets = (port, text) => eventually(async () => (await (await get(port)).text()) === text, `it says ${text}`);
    const put = (port, body) => fetch(`http://127.0.0.1:${port}`, { method: 'PUT', body });
    const alone = serve(0);
    await greets(ports[0], 'hello');
    await put(ports[0], 'hi');
    expect((await alone.kill('SIGTERM')).code).toBe(0);

    const all = addresses.map((ADDRESS, i) => serve(i, { ADDRESS, DISCOVER: addresses.join() }));
    for (const port of ports) await greets(port, 'hi');
    await put(ports[2], 'welcome');
    for (const port of ports) await greets(port, 'welcome');
    const workers = () => all.filter(({ stdout }) => stdout.includes('job run'));
    await until(() => workers().length > 0, 'the job runs');
    expect(workers()).toHaveLength(1);
    expect((await workers()[0].kill('SIGTERM')).code).toBe(0);
    await until(() => workers().length === 2, 'another instance runs the job');
  });
});
