import { readFile, rm, writeFile } from 'node:fs/promises';
import { connect as dial, createServer } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { connect, type SynodClient } from '@synod/client';
import { freePorts } from '@synod/cluster';
import { SynodError } from '@synod/kernel';
import { until } from '@synod/kernel/testing';
import { successorOf } from '@synod/register/internal/layouts';
import { startRegisterServer, type RegisterServer } from '@synod/register-server';
import { loadRegisterConfig, registerFingerprint } from '@synod/tokens';
import { placementOf } from '@synod/tokens/internal/layouts';
import { startReplica } from '@synod/replica';
import { AdminConnection, RegisterConnection, ServerConnection } from '@synod/transport/client';
import { temporaryDirectory } from '../../../packages/kernel/test/temporary-directory.js';
import { runMain } from '../test/run-main.js';

let folder: string;
let ports: number[];
let client: SynodClient;
const running = new Map<string, RegisterServer>();
const addressOf = (id: string) => `127.0.0.1:${ports[Number(id.slice(1)) - 1]}`;
const adminOfS1 = () => `127.0.0.1:${ports[6]}`;
const metricsOfS1 = async () => (await fetch(`http://${adminOfS1()}/metrics`)).text();
const abc = { name: 'abc', domain: { low: 1n, mid: 5n, high: 25n } };

/** The first of `nodes` writes `a/*` and the token 1. */
async function fileOf(name: string, nodes: string[], moreTokens: object[] = []) {
  const [writer, ...readers] = nodes as [string, ...string[]];
  const token = { token: 1, writer: addressOf(writer), readers: readers.map(addressOf) };
  await writeFile(join(folder, `${name}-tokens.yaml`), JSON.stringify([token, ...moreTokens]));
  const servers = nodes.toSorted().map((id) => ({ id, address: addressOf(id) }));
  const registers = [{ key: 'a/*', writer, readers }];
  const file = join(folder, `${name}.yaml`);
  await writeFile(file, JSON.stringify({ cluster: 'moving', servers, registers, tokens: `${name}-tokens.yaml` }));
  return file;
}

async function start(file: string, ids: string[], replacement = false) {
  const config = await loadRegisterConfig(file);
  for (const id of ids) {
    const admin = id === 'S1' ? adminOfS1() : undefined;
    running.set(id, await startRegisterServer({ config, id, dataDirectory: join(folder, id), replacement, admin }));
  }
}

async function stop(...ids: string[]) {
  await Promise.all(ids.map((id) => running.get(id)!.stop()));
  for (const id of ids) running.delete(id);
}

const apply = (file: string, ...flags: string[]) =>
  runMain('cluster', 'apply', file, '--connect', `${addressOf('S2')},${addressOf('S1')}`, ...flags);
const read = async (key: string, through = client) =>
  Buffer.from((await through.register(key).read()).value!).toString();

const status = () => runMain('status', '--connect', addressOf('S1'), '--timeout', '1');

const logOf = (id: string) => readFile(join(folder, id, 'server.log'), 'utf8');

async function diskOf(id: string) {
  if (!running.has(id)) return undefined;
  const connection = new ServerConnection(addressOf(id));
  const { disk } = await connection.registers.changeLayout({}).finally(() => connection.close());
  return disk;
}

/** Does what a command has done that is killed just after it has told S1 of the chosen layout. */
async function sealAtS1(file: string) {
  const config = await loadRegisterConfig(file);
  const connection = new ServerConnection(addressOf('S1'));
  try {
    const { layout, maxRange } = await connection.registers.changeLayout({});
    const placement = placementOf(config);
    const nodes = await Promise.all(placement.nodes.map(async (node) => ({ ...node, disk: await diskOf(node.id) })));
    const learn = successorOf(layout, { ...placement, nodes }, registerFingerprint(config, maxRange));
    await connection.registers.changeLayout({ learn });
  } finally {
    connection.close();
  }
}

let first: string;
beforeEach(async () => {
  folder = temporaryDirectory();
  ports = await freePorts(7);
  first = await fileOf('first', ['S1', 'S2', 'S3']);
  await start(first, ['S1', 'S2', 'S3']);
  client = connect({ servers: ['S1', 'S2', 'S3'].map(addressOf), timeoutMs: 30_000 });
  await client.register('a/1').write(Buffer.from('one'));
  await client.token('1').write(abc);
});

afterEach(async () => {
  jest.restoreAllMocks();
  client.close();
  await stop(...running.keys());
});

test('a new node waits, gets the keys and a new token, and a node that was down returns with the new file', async () => {
  const token = { token: 2, writer: addressOf('S2'), readers: [addressOf('S4')], name: 'abc', domain: [1, 5, 25] };
  const next = await fileOf('next', ['S1', 'S2', 'S3', 'S4'], [token]);
  await start(next, ['S4']);
  const plan =
    /^plan for layout 1:\n {2}add node S4\n {2}key a\/\*: add replica S4\n {2}token 1: add replica S4\n {2}add token 2: /;
  expect((await apply(next, '--dry-run')).stdout).toMatch(plan);
  await stop('S3');
  expect(await apply(next)).toMatchObject({ code: 0, stdout: expect.stringMatching(/\nlayout 1 is in force\n$/) });
  expect(JSON.parse((await apply(next, '--json')).stdout)).toMatchObject({
    from: 1,
    layout: 1,
    moves: [],
    missing: ['S3'],
  });

  await start(next, ['S3']);
  await stop('S1', 'S2');
  await start(first, ['S2']);
  expect(await read('a/1')).toBe('one');
  expect((await client.token('1').read()).token).toMatchObject(abc);
  const initial = await until(() =>
    client
      .token('2')
      .read()
      .catch(() => undefined),
  );
  expect(initial.token).toMatchObject(abc);
});

test('a node that was down starts with the new file although its peer is slow to answer (large)', async () => {
  await until(() => client.registers.inspect('S3', 'a/1'));
  await stop('S3');
  expect((await apply(await fileOf('next', ['S2', 'S1', 'S3']))).code).toBe(0);
  await stop('S2');
  const direct = ports[0]!;
  ports[0] = ports[5]!;
  const slowLink = createServer((socket) => {
    socket.on('error', () => {});
    setTimeout(() => pipeline(socket, dial(direct, '127.0.0.1'), socket, () => {}), 1200);
  }).listen(ports[0], '127.0.0.1');
  try {
    await start(await fileOf('slow', ['S2', 'S1', 'S3']), ['S3']);
    expect(await read('a/1')).toBe('one');
  } finally {
    slowLink.close();
  }
});

test('a node that starts with the new file while its peers are down learns the layout when one returns (large)', async () => {
  await until(() => client.registers.inspect('S3', 'a/1'));
  await stop('S3');
  const token = { token: 2, writer: addressOf('S1'), readers: [addressOf('S2')] };
  const next = await fileOf('next', ['S1', 'S2', 'S3'], [token]);
  expect((await apply(next)).code).toBe(0);
  await stop('S1', 'S2');
  await start(next, ['S3', 'S1']);
  expect(await read('a/1')).toBe('one');
});

test('another writer rescues the keys of a dead one, also for a client that has the old layout', async () => {
  await stop('S1');
  expect((await apply(await fileOf('next', ['S2', 'S3']))).code).toBe(0);
  expect(await client.register('a/1').write(Buffer.from('two'))).toEqual({ tag: [1_000_000_001, 'S2'] });
  await client.token('1').drop();
});

test('all keys move to new nodes that wait, and stay there when the old ones are gone (large)', async () => {
  const next = await fileOf('next', ['S4', 'S5', 'S6']);
  await start(next, ['S4', 'S5', 'S6'], true);
  expect((await apply(next)).code).toBe(0);
  expect(await read('a/1')).toBe('one');
  await stop(...running.keys());
  await start(next, ['S4', 'S5', 'S6']);
  await client.register('a/2').write(Buffer.from('two'));
  expect([await read('a/1'), await read('a/2')]).toEqual(['one', 'two']);
});

test('a change that lacks a majority, or would drop keys, is refused and changes nothing', async () => {
  const unheld = await apply(await fileOf('next', ['S1', 'S5', 'S6']), '--timeout', '1');
  expect(unheld.stderr).toMatch(/no majority of S1, S5, S6, the replicas of "a\/\*", is ready .*; nothing was changed/);
  const { servers } = await loadRegisterConfig(first);
  const registers = [{ key: 'b', writer: 'any', readers: ['S1'] }];
  const file = join(folder, 'dropping.yaml');
  await writeFile(
    file,
    JSON.stringify({ cluster: 'moving', servers: servers.map(({ id, address }) => ({ id, address })), registers }),
  );
  expect((await apply(file)).stderr).toMatch(/"a\/\*", "token\/1" would have no replica set/);
  expect((await apply(first)).stdout).toBe(
    'layout 0 has the nodes and replica sets of this file\nlayout 0 is in force\n',
  );
});

test('a new node that does not run is named, and with --allow-missing it copies its keys when it starts (large)', async () => {
  const next = await fileOf('next', ['S1', 'S2', 'S4']);
  const refused = await apply(next, '--timeout', '1');
  expect(refused.stderr).toContain(`(missing: S4 at ${addressOf('S4')})`);
  expect(refused.stderr).toMatch(/nothing was changed\n$/);
  const forced = await apply(next, '--allow-missing');
  expect(forced).toMatchObject({ code: 0, stderr: expect.stringContaining('warning: no answer from S4') });

  await start(next, ['S4']);
  expect((await apply(next)).code).toBe(0);
  const direct = new ServerConnection(addressOf('S4'));
  const cell = await direct.registers.inspect('a/1').finally(() => direct.close());
  expect(Buffer.from(cell!.value!).toString()).toBe('one');
});

test('a wrong address that is in force is corrected, and the cluster then survives the loss of a node (large)', async () => {
  const right = addressOf('S4');
  const next = await fileOf('next', ['S1', 'S2', 'S3', 'S4']);
  ports[3] = ports[5]!;
  expect((await apply(await fileOf('typo', ['S1', 'S2', 'S3', 'S4']), '--allow-missing')).code).toBe(0);

  await start(next, ['S4']);
  const corrected = await apply(next);
  expect(corrected.stdout).toContain(`node S4: address ${addressOf('S4')} becomes ${right}`);
  expect(corrected.code).toBe(0);
  await stop('S3');
  expect(await read('a/1')).toBe('one');
});

test('the servers finish a change whose command has died, also for new nodes that it never told (large)', async () => {
  const next = await fileOf('next', ['S4', 'S5', 'S6']);
  await start(next, ['S4', 'S5', 'S6'], true);
  await sealAtS1(next);
  const direct = new ServerConnection(addressOf('S4'));
  const isOpen = async () => {
    const { layout } = await direct.registers.fetchLayout();
    return layout.fingerprints.length === 2 && !layout.previous;
  };
  await until(isOpen).finally(() => direct.close());
  expect(await read('a/1')).toBe('one');
});

test('the status names a dead node that a change needs, and its replacement ends the change (large)', async () => {
  const next = await fileOf('next', ['S1', 'S3']);
  // The first write needed only a majority, and S3 may not have been ready for it.
  await until(async () => (await status()).code === 0);
  await client.register('a/1').write(Buffer.from('one'));
  await until(() => client.registers.inspect('S3', 'a/1'));
  await stop('S3');
  await sealAtS1(next);
  const stalled = await until(async () => {
    const found = await status();
    return found.stdout.includes('synod cluster replace S3 HOST:PORT') && found;
  });
  expect(stalled.stdout).toContain('layout 1 is not open yet, so the keys that move are paused');
  expect(stalled.code).not.toBe(0);
  expect(await metricsOfS1()).toMatch(/^synod_layout_changing\S* 1$/m);

  await rm(join(folder, 'S3'), { recursive: true });
  await start(next, ['S3'], true);
  const replaced = await runMain('cluster', 'replace', 'S3', addressOf('S3'), '--connect', addressOf('S1'));
  expect(replaced).toMatchObject({ code: 0 });
  expect(await read('a/1')).toBe('one');
  await until(async () => (await status()).code === 0);
  expect(await metricsOfS1()).toMatch(/^synod_layout_changing\S* 0$/m);
});

test('a node that was replaced and removed is added again on an empty disk (large)', async () => {
  await stop('S3');
  await rm(join(folder, 'S3'), { recursive: true });
  await start(first, ['S3'], true);
  expect((await runMain('cluster', 'replace', 'S3', addressOf('S3'), '--connect', addressOf('S1'))).code).toBe(0);
  expect((await apply(await fileOf('without', ['S1', 'S2']))).code).toBe(0);
  await stop('S3');
  await rm(join(folder, 'S3'), { recursive: true });

  await start(first, ['S3'], true);
  expect(await apply(first)).toMatchObject({ code: 0 });
  await stop('S2');
  await client.register('a/1').write(Buffer.from('two'));
  expect(await read('a/1')).toBe('two');
});

test('a wrong address that is stored is corrected although the links to the node still work', async () => {
  const right = ports[2]!;
  ports[2] = ports[5]!;
  const wrong = addressOf('S3');
  const typo = await fileOf('typo', ['S1', 'S2', 'S3']);
  ports[2] = right;
  expect((await apply(typo, '--allow-missing')).code).toBe(0);
  expect((await apply(first)).stdout).toContain(`node S3: address ${wrong} becomes ${addressOf('S3')}`);
  expect((await apply(first)).stdout).toMatch(/^layout 2 has the nodes and replica sets of this file/);
});

test('a new node says that it waits for a layout, and never speaks of a replacement', async () => {
  const next = await fileOf('next', ['S1', 'S2', 'S3', 'S4']);
  await start(next, ['S4']);
  const { stdout } = await runMain('status', '--connect', addressOf('S4'), '--timeout', '1');
  expect(stdout).toContain('S4 is a new node, and waits for a layout that lists it');
  expect((await apply(next)).code).toBe(0);
  await stop('S4');
  const log = await readFile(join(folder, 'S4', 'server.log'), 'utf8');
  expect(log).toMatch(/layout-waiting[^]*layout-joined/);
  expect(log).not.toMatch(/replace/i);
});

test('a dead node that is to be removed gets a warning in a dry run, and a way out if the change needs it', async () => {
  expect((await apply(await fileOf('pair', ['S1', 'S2']))).code).toBe(0);
  await stop('S2', 'S3');
  const next = await fileOf('next', ['S1', 'S4']);
  await start(next, ['S4']);
  const dryRun = await apply(next, '--dry-run');
  expect(dryRun).toMatchObject({ code: 0, stderr: expect.stringContaining('warning: no answer from S2') });
  expect((await apply(next, '--timeout', '1')).stderr).toContain('synod cluster replace S2 HOST:PORT');

  await rm(join(folder, 'S2'), { recursive: true });
  await start(join(folder, 'pair.yaml'), ['S2'], true);
  const replaced = await runMain('cluster', 'replace', 'S2', addressOf('S2'), '--connect', addressOf('S1'));
  expect(replaced).toMatchObject({ code: 0 });
  expect((await apply(next)).code).toBe(0);
  expect(await read('a/1')).toBe('one');
}, 60_000);

test('an empty disk with the old file, whose new peers were down, advises the restart that lets it recover', async () => {
  const next = await fileOf('next', ['S1', 'S4', 'S5']);
  await start(next, ['S4', 'S5']);
  expect((await apply(next)).code).toBe(0);
  await stop(...running.keys());
  await rm(join(folder, 'S1'), { recursive: true });
  await start(first, ['S1']);
  await start(next, ['S4', 'S5']);
  const advice = /S1 is waiting because its file is outdated: .* S[45].* Restart S1 with the new file/;
  await until(async () => advice.test((await status()).stdout), 'the status advises a restart');
  await until(async () => advice.test(await logOf('S1')), 'the log advises a restart');

  await stop('S1');
  await start(next, ['S1']);
  await until(async () => (await status()).code === 0, 'S1 has recovered');
  expect(await read('a/1')).toBe('one');
}, 60_000);

test('an empty disk with the old file names that as a possible cause, if keys have moved among the same servers', async () => {
  const ids = ['S1', 'S2', 'S3', 'S4'];
  async function fileWith(name: string, x: string[], y: string[]): Promise<string> {
    const servers = ids.map((id) => ({ id, address: addressOf(id) }));
    const registers = Object.entries({ x, y }).map(([key, readers]) => ({ key, writer: 'any', readers }));
    const file = join(folder, `${name}.yaml`);
    await writeFile(file, JSON.stringify({ cluster: 'moving', servers, registers }));
    return file;
  }
  const old = await fileWith('old', ['S1', 'S2', 'S3'], ['S3', 'S4']);
  const next = await fileWith('next', ['S2', 'S3', 'S4'], ['S1', 'S4']);
  await stop(...running.keys());
  for (const id of ids) await rm(join(folder, id), { recursive: true, force: true });
  await start(old, ids);
  await until(async () => (await runMain('status', '--config', old)).code === 0, 'the cluster serves');
  expect(await apply(next)).toMatchObject({ code: 0 });
  await stop(...ids);
  await rm(join(folder, 'S1'), { recursive: true });
  await start(old, ['S1']);
  await start(next, ['S2', 'S3', 'S4']);
  await until(async () => (await status()).stdout.includes('or is copying their data'), 'S1 has met its peers');
  const now = performance.now.bind(performance);
  jest.spyOn(performance, 'now').mockImplementation(() => now() + 10_000);
  const advice = /possibly because its file is outdated: .* restart S1 with the new file/;
  await until(async () => advice.test((await status()).stdout), 'the status advises a restart');

  await stop('S1');
  await start(next, ['S1']);
  await until(async () => (await status()).code === 0, 'S1 has recovered');
}, 60_000);

test('a restart after a change of layout makes no peer log a refusal, whichever file it has', async () => {
  const next = await fileOf('next', ['S1', 'S2', 'S3', 'S4']);
  await start(next, ['S4']);
  expect((await apply(next)).code).toBe(0);
  await stop('S3');
  const earlierLogs = await Promise.all(['S1', 'S2', 'S4'].map(logOf));
  // A restarting server listens while it asks its peers for the layout, so they dial it before it has recovered.
  const fetchLayout = Reflect.get(RegisterConnection.prototype, 'fetchLayout');
  jest.spyOn(RegisterConnection.prototype, 'fetchLayout').mockImplementation(async function (
    this: RegisterConnection,
    options,
  ) {
    await sleep(1_500);
    return fetchLayout.call(this, options);
  });
  for (const file of [next, first]) {
    await start(file, ['S3']);
    await until(async () => (await status()).code === 0, 'S3 is back');
    await stop('S3');
  }
  const logs = await Promise.all(['S1', 'S2', 'S4'].map(logOf));
  expect(logs.map((log, i) => log.slice(earlierLogs[i]!.length)).join('')).not.toContain('link-refused');
}, 60_000);

test('a replacement that is wiped and started without the flag says how to go on', async () => {
  await stop('S3');
  await rm(join(folder, 'S3'), { recursive: true });
  await start(first, ['S3'], true);
  expect((await runMain('cluster', 'replace', 'S3', addressOf('S3'))).code).toBe(0);
  await stop('S3');
  await rm(join(folder, 'S3'), { recursive: true });
  await start(first, ['S3']);
  expect(await running.get('S3')!.ended).toMatchObject({
    code: 'replaced',
    message: expect.stringMatching(/empty data directory with --replacement, and run `synod cluster replace`$/),
  });
});

test('a replacement that is still copying when the command times out is called accepted', async () => {
  await stop('S3');
  await rm(join(folder, 'S3'), { recursive: true });
  await start(first, ['S3'], true);
  // The peers confirm a replacement only when its copy has ended, so a lost confirmation looks like a long copy.
  const replace = Reflect.get(AdminConnection.prototype, 'replace');
  jest.spyOn(AdminConnection.prototype, 'replace').mockImplementation(async function (this: AdminConnection, ...args) {
    await replace.apply(this, args);
    throw new SynodError('no_quorum', 'no majority has confirmed it', { definite: false });
  });
  const { code, stderr } = await runMain('cluster', 'replace', 'S3', addressOf('S3'), '--timeout', '5');
  expect(stderr).toMatch(/the new S3 is accepted, and is still copying its keys\. Leave it running/);
  expect(stderr).not.toContain('majority');
  expect(code).not.toBe(0);
});

test('Ctrl-C says whether the change goes on', async () => {
  const interrupted = async (file: string) => {
    const listeners = process.listeners('SIGINT');
    const running = apply(file);
    const own = await until(() => process.listeners('SIGINT').find((each) => !listeners.includes(each)));
    own('SIGINT');
    return (await running).stderr;
  };
  expect(await interrupted(await fileOf('absent', ['S1', 'S2', 'S4']))).toContain('interrupted; nothing was changed');
  const next = await fileOf('next', ['S1', 'S3']);
  await stop('S3');
  await sealAtS1(next);
  expect(await interrupted(next)).toContain('the change goes on, and the servers finish layout 1 by themselves');
});

test('at a replica, the command says that it is for registers', async () => {
  const servers = [{ id: 'R1', address: addressOf('S6') }];
  const file = join(folder, 'replica.yaml');
  await writeFile(file, JSON.stringify({ cluster: 'shop', servers }));
  const replica = await startReplica({
    cluster: 'shop',
    id: 'R1',
    servers,
    dataDirectory: join(folder, 'R1'),
    apply() {},
  });
  try {
    for (const each of [file, first]) {
      const { stderr } = await runMain('cluster', 'apply', each, '--connect', addressOf('S6'));
      expect(stderr).toMatch(/is for registers and tokens, but .* is a server of a replica.*synod cluster add/);
    }
  } finally {
    await replica.stop();
  }
});
