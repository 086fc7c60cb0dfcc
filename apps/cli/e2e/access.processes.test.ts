import { EventEmitter, once } from 'node:events';
import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { connect } from '@synod/client';
import { freeAddresses, loadCluster } from '@synod/cluster';
import { SynodError } from '@synod/kernel';
import { startPaxosServer } from '@synod/paxos-server';
import { startRegisterServer } from '@synod/register-server';
import { startReplica, type ReplicaOptions } from '@synod/replica';
import { firstReport, TestCa } from '@synod/server/testing';
import { loadRegisterConfig } from '@synod/tokens';
import { ServerConnection } from '@synod/transport/client';
import { StatusBoard } from '@synod/lab/internal/cluster';
import { temporaryDirectory } from '../../../packages/kernel/test/temporary-directory.js';
import { runMain } from '../test/run-main.js';

const ids = ['S1', 'S2', 'S3'];
const patient = { timeoutMs: 60_000 };
const authority = new TestCa();
let directory: string;
beforeAll(async () => {
  directory = temporaryDirectory();
  for (const name of [...ids, 'S4', 'S5', 'ops', 'alice', 'bob', 'mallory']) {
    const { ca, cert, key } = name.startsWith('S') ? authority.server(name) : authority.client(name);
    await Promise.all(filesOf(name).map((file, i) => writeFile(file, [ca, cert, key][i]!)));
  }
});

const filesOf = (name: string) => ['ca.pem', `${name}.pem`, `${name}.key`].map((file) => join(directory, file));
function tlsOf(name: string) {
  const [ca, cert, key] = filesOf(name).map((file) => readFileSync(file, 'utf8'));
  return { ca: ca!, cert: cert!, key: key! };
}
function synodAs(name: string, ...args: string[]) {
  const [ca, cert, key] = filesOf(name);
  return runMain(...args, '--ca', ca!, '--cert', cert!, '--key', key!);
}

/** The servers, connections and log lines of one `describe`. */
function fixture(cluster: string) {
  const lines: (Record<string, string> & { message: string })[] = [];
  const emitter = new EventEmitter().setMaxListeners(0);
  const log = (message: string, fields: Record<string, string>) => {
    emitter.emit('line', lines.push({ ...fields, message }));
  };
  const logger = { debug: log, info: log, warn: log, error: log };
  const addresses: string[] = [];
  const opened: (() => unknown)[] = [];
  beforeAll(async () => void addresses.push(...(await freeAddresses(5))));
  afterAll(async () => void (await Promise.all(opened.map((close) => close()))));
  const keep = <T extends { close(): unknown } | { stop(): unknown }>(one: T): T => {
    opened.push(() => ('stop' in one ? one.stop() : one.close()));
    return one;
  };
  const addressOf = (id: string) => addresses[Number(id.slice(1)) - 1]!;
  const servers = () => ids.map((id) => ({ id, address: addressOf(id) }));
  return {
    lines,
    keep,
    addressOf,
    servers,
    options: (id: string) => ({ id, dataDirectory: join(directory, cluster, id), logger }),
    at: (id: string, name: string) => keep(new ServerConnection(addressOf(id), { tls: tlsOf(name) })),
    client: (name: string) => keep(connect({ servers: servers(), tls: tlsOf(name), ...patient })),
    write: async (sections: object) => {
      const file = join(directory, `${cluster}.yaml`);
      const tls = { ca: 'ca.pem', cert: '{id}.pem', key: '{id}.key' };
      await writeFile(file, JSON.stringify({ cluster, servers: servers(), tls, ...sections }));
      return file;
    },
    logged: async (kind: string, text: string) => {
      for (;;) {
        const line = lines.find((one) => one['kind'] === kind && one.message.includes(text));
        if (line) return line;
        await once(emitter, 'line');
      }
    },
  };
}

const denial = (text: string) =>
  expect.objectContaining({ code: 'permission_denied', definite: true, message: expect.stringContaining(text) });

async function first<T>(stream: AsyncIterable<T>): Promise<T | undefined> {
  for await (const item of stream) return item;
  return undefined;
}

describe('a ledger with an access section', () => {
  const { lines, keep, at, client, write, logged, options, addressOf } = fixture('bank');
  const ledger = { accounts: ['A', 'B', 'C'].map((id, i) => ({ id, home: ids[i] })) };
  const access = { admins: ['ops'], clients: { alice: { debit: ['A'], balance: ['C'] }, bob: { debit: ['B'] } } };
  const start = async (id: string, file: string) =>
    keep(await startPaxosServer({ cluster: await loadCluster(file), ...options(id) }));
  const ready = (id: string) =>
    firstReport(
      (until) => at(id, 'ops').ledger.watchStatus(until),
      ({ status }) => status.ready,
    );
  const command = (id: string, from: string) => {
    const transfer = { id, from, to: 'C', amount: 1n };
    return { type: 'transfer', transfer, short: 'queue', durability: 'local', gather: undefined } as const;
  };
  let servers: Awaited<ReturnType<typeof start>>[];
  beforeAll(async () => {
    const file = await write({ ledger, access });
    servers = await Promise.all(ids.map((id) => start(id, file)));
    await Promise.all(ids.map(ready));
  });

  test("refuses and logs a debit of somebody else's account on every path, once each, and stores nothing", async () => {
    const denied = denial('"alice" may not debit account "B": it lacks the right debit');
    const home = at('S2', 'alice').ledger;
    await expect(client('alice').ledger.transfer({ from: 'B', to: 'A', amount: 5n })).rejects.toEqual(denied);
    await expect(home.transfer(command('unary', 'B'))).rejects.toEqual(denied);
    expect(await home.transferBatch([command('batch', 'B')])).toEqual([denied]);
    await expect(home.withdraw('B', 'any')).rejects.toEqual(denied);
    await expect(home.pending('B', 0)).rejects.toEqual(denied);
    expect(await at('S1', 'alice').ledger.pending('A', 0)).toEqual({ transfers: [] });
    await expect(home.attemptQueue('B', undefined)).rejects.toEqual(denied);
    const line = expect.objectContaining({ caller: 'alice', address: expect.stringContaining('127.0.0.1') });
    expect(lines.filter(({ kind }) => kind === 'access-denied')).toEqual(Array(6).fill(line));
    const admin = at('S2', 'ops').ledger;
    expect(await admin.log()).toMatchObject({ height: 0, entries: [], pending: [] });
    expect(await admin.balance('B')).toMatchObject({ committed: 100n });
  });

  test('serves the neighbours of a denied transfer in a session and in a batch', async () => {
    const done = expect.objectContaining({ status: 'local' });
    const commands = (prefix: string) => ['A', 'B', 'A'].map((from, i) => command(`${prefix}${i}`, from));
    const { ledger } = at('S1', 'alice');
    expect(await ledger.transferBatch(commands('b'))).toEqual([done, denial('"B"'), done]);
    const session = ledger.session();
    for (const frame of ['first', 'second']) {
      const results = commands(frame).map((one) => new Promise((resolve) => session.submit(one, resolve)));
      expect(await Promise.all(results)).toEqual([done, denial('"B"'), done]);
    }
  });

  test("does not reveal the outcome of somebody else's transfer to a repeat of its id", async () => {
    await at('S1', 'alice').ledger.transfer(command('mine', 'A'));
    await expect(at('S1', 'bob').ledger.transfer(command('mine', 'A'))).rejects.toEqual(denial('"bob" may not debit'));
  });

  test('shows a client only its balances', async () => {
    const { ledger } = client('alice');
    expect(await ledger.balanceMap()).toMatchObject({ partial: true, balances: [{ account: 'A' }, { account: 'C' }] });
    expect(await ledger.balance('C')).toMatchObject({ account: 'C' });
    await expect(ledger.balance('B')).rejects.toEqual(denial('lacks the right balance'));
    await expect(ledger.transfer({ from: 'C', to: 'A', amount: 1n })).rejects.toEqual(denial('lacks the right debit'));
    const whole = await client('ops').ledger.balanceMap();
    expect([whole.balances.length, whole.partial]).toEqual([3, undefined]);
  });

  test.each(['bob', 'S2'])('keeps inspection and administration from %s', async (name) => {
    const { ledger, node, admin } = at('S3', name);
    expect(await node.describe()).toMatchObject({ server: 'S3' });
    const streams = [ledger.blocks({ from: 1 }), ledger.watchStatus(), node.watchEvents(), node.watchMessages()];
    const calls = [ledger.log(), ledger.status(), node.performance(), admin.setLinks([]), admin.shutdown()];
    const results = await Promise.allSettled([...calls, ...streams.map((stream) => first<unknown>(stream))]);
    expect(results).toEqual(Array(9).fill({ status: 'rejected', reason: denial('it lacks the role admin') }));
  });

  test("gives a server's certificate no rights of a client, and an unknown name none at all", async () => {
    await expect(at('S1', 'S1').ledger.transfer(command('peer', 'A'))).rejects.toEqual(denial('lacks the role'));
    const session = at('S1', 'mallory').ledger.session();
    expect(await new Promise((resolve) => session.submit(command('x', 'A'), resolve))).toEqual(denial('Session'));
    const transfer = client('mallory').ledger.transfer({ from: 'A', to: 'B', amount: 1n });
    await expect(transfer).rejects.toEqual(denial('the access section does not name it'));
  });

  test("does not take a client's certificate with a server's name for that server", async () => {
    const { node } = keep(new ServerConnection(addressOf('S1'), { tls: authority.client('S2') }));
    await expect(node.describe()).rejects.toEqual(denial('the access section does not name it'));
  });

  test('lets a command report the denial, and not an outage', async () => {
    const { stderr } = await synodAs('mallory', 'cluster', 'list', '--connect', addressOf('S1'));
    expect(stderr).toContain('"mallory" may not call NodeService/Describe');
    const board = new StatusBoard((id, signal) => at(id, 'alice').ledger.watchStatus({ signal }));
    board.follow('S1');
    await expect(board.until(['S1'], () => true, 'answer', 60_000)).rejects.toEqual(denial('lacks the role admin'));
  });

  test('lets only an admin take a backup, and logs it', async () => {
    const backup = (name: string) =>
      synodAs(name, 'backup', '--connect', addressOf('S1'), '--out', join(directory, `${name}.backup`));
    expect(await backup('alice')).toMatchObject({ stderr: expect.stringContaining('"alice" may not call') });
    expect(await backup('ops')).toMatchObject({ code: 0 });
    expect(await logged('admin-call', '/Backup')).toMatchObject({ caller: 'ops' });
  });

  test("logs an admin's act, and takes other rules or none at a restart", async () => {
    await at('S1', 'ops').admin.connect(['S2']);
    const line = await logged('admin-call', '"ops" called AdminService/Connect with {"peers":["S2"]}');
    expect(line).toMatchObject({ caller: 'ops', method: 'AdminService/Connect' });
    await servers[0]!.stop();
    const swapped = await start(
      'S1',
      await write({ ledger, access: { ...access, clients: { bob: { debit: ['*'] } } } }),
    );
    await ready('S1');
    expect(await at('S1', 'bob').ledger.transfer(command('later', 'A'))).toMatchObject({ status: 'local' });
    await expect(at('S1', 'alice').ledger.balance('A')).rejects.toEqual(denial('does not name it'));
    await swapped.stop();
    const open = await start('S1', await write({ ledger }));
    await at('S1', 'mallory').admin.shutdown();
    await open.ended;
    await logged('admin-call', '"mallory" called AdminService/Shutdown');
  });
});

describe('registers and tokens with an access section', () => {
  const { lines, keep, at, client, write, logged, options, addressOf } = fixture('store');
  const secret = 'the secret value';
  const domain = { low: 0n, mid: 5n, high: 10n };
  beforeAll(async () => {
    const scheme = ['1', '2'].map((token) => ({ token, writer: addressOf('S1'), readers: [addressOf('S2')] }));
    await writeFile(join(directory, 'tokens.yaml'), JSON.stringify(scheme));
    const clients = {
      alice: { read: ['config/*'], write: ['alice/*'], tokens: { read: ['2'], write: ['1'] } },
      bob: { write: ['*'] },
    };
    const registers = [{ key: '*', writer: 'any', readers: ids }];
    const file = await write({ registers, tokens: 'tokens.yaml', access: { admins: ['ops'], clients } });
    const config = await loadRegisterConfig(file);
    await Promise.all(ids.map(async (id) => keep(await startRegisterServer({ config, ...options(id) }))));
    const ready = (id: string) =>
      firstReport(
        (until) => at(id, 'ops').registers.watchStatus(until),
        (report) => report.ready,
      );
    await Promise.all(ids.map(ready));
    const admin = client('ops');
    await admin.register('config/colour').write('blue');
    await admin.register('private').write(secret);
    await admin.token('2').write({ name: secret, domain });
  });

  test('refuse every way to read a key without the right', async () => {
    const denied = denial('"alice" may not read key "private": it lacks the right read');
    const { registers } = at('S1', 'alice');
    await expect(registers.read('private')).rejects.toEqual(denied);
    await expect(registers.inspect('private')).rejects.toEqual(denied);
    await expect(first(client('alice').register('private').watch())).rejects.toEqual(denied);
    await expect(first(registers.cells())).rejects.toEqual(denial('lacks the role admin'));
    const consult = { type: 'consult', keys: ['config/colour', 'private'], timestampOnly: false } as const;
    expect(await new Promise((resolve) => registers.session().submit(consult, resolve))).toEqual(denied);
    await logged('access-denied', 'may not read key "private"');
  });

  test("serve the neighbours of a denied key in the client's own quorum read", async () => {
    const alice = client('alice');
    const blue = expect.objectContaining({ value: expect.objectContaining({ length: 4 }) });
    const keys = ['config/colour', 'private', 'config/colour'];
    for (let i = 0; i < 2; i++) expect(await alice.registers.readMany(keys)).toEqual([blue, denial('private'), blue]);
    expect(await first(alice.register('config/colour').watch())).toEqual(blue);
  });

  test('refuse changes of a key that may only be read, and store nothing', async () => {
    const denied = denial('lacks the right write');
    const { registers } = at('S3', 'alice');
    const before = await client('ops').register('config/colour').read();
    await expect(registers.write('config/colour', Buffer.from(secret))).rejects.toEqual(denied);
    await expect(registers.delete('config/colour')).rejects.toEqual(denied);
    const alice = client('alice');
    await expect(alice.register('config/colour').delete()).rejects.toEqual(denied);
    const writes = ['alice/1', 'config/colour', 'alice', 'alice/2'].map((key) => ({ key, value: secret }));
    const results = await alice.registers.writeMany(writes);
    expect(results.map((result) => result instanceof SynodError)).toEqual([false, true, true, false]);
    expect((await alice.register('config/colour').read()).tag).toEqual(before.tag);
    expect((await alice.register('alice/1').read()).value).toHaveLength(secret.length);
  });

  test('apply the token rules to unary calls and sessions', async () => {
    const denied = denial('"alice" may not write token "2": it lacks the right tokens.write');
    const [alice, { tokens }] = [client('alice'), at('S1', 'alice')];
    await alice.token('1').write({ name: 'mine', domain });
    await expect(alice.token('2').write({ name: 'x', domain })).rejects.toEqual(denied);
    await expect(tokens.write({ id: '2', name: 'x', domain })).rejects.toEqual(denied);
    await expect(tokens.drop('2')).rejects.toEqual(denied);
    await expect(tokens.create('2')).rejects.toEqual(denied);
    expect((await alice.token('2').read()).token.name).toBe(secret);
    expect((await tokens.read('1')).token.name).toBe('mine');
  });

  test('do not let a rule for all keys reach the registers of tokens', async () => {
    const denied = denial('"bob" may not read token "2"');
    const { registers, tokens } = at('S1', 'bob');
    await expect(tokens.read('2')).rejects.toEqual(denied);
    await expect(registers.read('token/2')).rejects.toEqual(denied);
    await expect(registers.inspect('token/2')).rejects.toEqual(denied);
    await expect(first(registers.watch('token/2'))).rejects.toEqual(denied);
    await expect(registers.delete('token/2')).rejects.toEqual(denial('may not write token "2"'));
    const consult = { type: 'consult', keys: ['token/2'], timestampOnly: false } as const;
    expect(await new Promise((resolve) => registers.session().submit(consult, resolve))).toEqual(denied);
  });

  test('end a denied command with exit code 3, and log no value', async () => {
    const put = (key: string) => synodAs('alice', 'put', key, secret, '--connect', addressOf('S1'));
    expect(await put('alice/3')).toMatchObject({ code: 0 });
    expect(await put('private')).toMatchObject({ code: 3 });
    expect(JSON.stringify(lines)).not.toContain(secret);
  });
});

describe('replicas with an access section', () => {
  const { keep, at, logged, options, addressOf, servers } = fixture('log');
  const access = { admins: ['ops'], peers: ['S5'], clients: { alice: {} } };
  const start = async (id: string, more: Partial<ReplicaOptions<number, number>>) =>
    keep(
      await startReplica({ cluster: 'log', apply: (n: number) => n, tls: tlsOf(id), access, ...options(id), ...more }),
    );
  const join = (id: string) => start(id, { address: addressOf(id), join: [addressOf('S1')] });
  let founders: Awaited<ReturnType<typeof start>>[];
  const members = () => founders[0]!.status().members.map(({ id }) => id);
  beforeAll(async () => {
    founders = await Promise.all(ids.map((id) => start(id, { servers: servers() })));
    await founders[0]!.submit(1);
  });

  test.each(['alice', 'S2'])('keep status and membership from %s', async (name) => {
    const { replica, admin } = at('S1', name);
    const results = await Promise.allSettled([
      replica.status(),
      replica.addServer({ id: 'S4', address: addressOf('S4') }),
      replica.removeServer('S3'),
      admin.replace({ server: 'S3', disk: '0123456789abcdef', address: addressOf('S4') }),
    ]);
    expect(results).toEqual(Array(4).fill({ status: 'rejected', reason: denial('lacks the role admin') }));
    const { stderr } = await synodAs(name, 'cluster', 'list', '--connect', addressOf('S1'));
    expect(stderr).toContain('may not call ReplicaService/Status');
    expect(members()).toEqual(ids);
  });

  test('admit a new server only after an admin has added it, and not after its removal', async () => {
    const S4 = await join('S4');
    expect(await logged('link-refused', '"S4" may not call')).toMatchObject({ server: 'S4' });
    expect(await logged('access-denied', '"S4" may not call')).toMatchObject({ server: 'S1' });
    expect(members()).toEqual(ids);
    const { replica } = at('S1', 'ops');
    await replica.addServer({ id: 'S4', address: addressOf('S4') }, patient);
    await logged('admin-call', '"ops" called ReplicaService/AddServer with {"id":"S4"');
    expect(await S4.submit(4)).toBe(4);
    await replica.removeServer('S4', patient);
    expect(await S4.ended).toMatchObject({ code: 'removed' });
    await expect(at('S1', 'S4').node.describe()).rejects.toEqual(denial('"S4" may not call'));
  });

  test('let a server join by itself that the section names as a peer', async () => {
    expect(await (await join('S5')).submit(5)).toBe(5);
  });

  test.each([
    ['access: needs tls', { tls: undefined }],
    ['access: unknown key "admin"', { access: { admin: ['ops'] } }],
    ['access.admins[0]: "S2" is a server already', { access: { admins: ['S2'] } }],
  ])('do not start if %s', async (message, wrong) => {
    const started = start('S1', { servers: servers(), ...(wrong as object) });
    await expect(started).rejects.toMatchObject({ code: 'config', message: expect.stringContaining(message) });
  });
});
