// examples/wallet.mjs on three server processes: as its tutorial shows it, and while the servers and the service are killed.
import { exec, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { connect } from '@synod/client';
import { freePorts } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { drawIndex, seededRandom } from '@synod/simulator';
import { repository } from '../../tools/build/shipped.mjs';
import { collect } from '../../tools/compatibility/systems.mjs';
import { onFreePorts } from '../../tools/docs/example-on-free-ports.mjs';

const servers = ['S1', 'S2', 'S3'];
const customers = ['ann', 'bob', 'cy', 'dee', 'eve', 'fay'];
const seed = Number(process.env.SEED ?? 1);
const retryMs = 50;
const room = { id: 'room', from: 'ann' };
const holdAccounts = ['ann', 'bob', 'escrow', 'clearing'];

const processes = new Map();
let folder, addresses, port, client, testEnded;

beforeEach(async () => {
  testEnded = new AbortController();
  folder = mkdtempSync(join(tmpdir(), 'synod-wallet-'));
  const config = await onFreePorts(readFileSync(join(repository, 'examples/wallet.yaml'), 'utf8'));
  writeFileSync(join(folder, 'wallet.yaml'), config);
  addresses = config.match(/127\.0\.0\.1:\d+/g);
  [port] = await freePorts(1);
  client = connect({ servers: addresses, timeoutMs: 60_000 });
  for (const name of [...servers, 'wallet']) start(name);
  await ask('balance?account=treasury');
}, 60_000);

afterEach(async () => {
  testEnded.abort();
  client.close();
  await Promise.all([...processes.keys()].map(kill));
  rmSync(folder, { recursive: true });
});

test('the commands of the tutorial print what it shows', async () => {
  const page = readFileSync(join(repository, 'docs/start/wallet.md'), 'utf8').replaceAll(':7080', `:${port}`);
  const session = [...page.matchAll(/^```console\n(.*?)^```/gms)].map((match) => match[1]).join('');
  let transcript = '';
  for (const [line, command] of session.matchAll(/^\$ (.*)\n/gm)) {
    transcript += line;
    transcript += await new Promise((resolve) => exec(command, { cwd: folder }, (_, stdout) => resolve(stdout)));
  }
  expect(transcript).toContain('already_captured');
  expect(transcript).toBe(session);
}, 60_000);

test('a payment that a crash left in the clearing account is finished without its caller', async () => {
  await openCustomers();
  await ask('deposit', { id: 'card', to: 'ann', amount: 100 });
  await kill('wallet');
  const firstStep = { id: 'pay/order', from: 'ann', to: 'clearing', amount: 31n, memo: 'to bob, fee 1' };
  await client.ledger.transfer({ ...firstStep, id: 'stray', amount: 2n, memo: '' }, { durability: 'committed' });
  await client.ledger.transfer(firstStep, { durability: 'committed' });
  start('wallet');
  await collect(client.ledger.statement('fees', { follow: true, limit: 1 }));
  expect(await balancesOf(['ann', 'bob', 'fees', 'clearing'])).toEqual({ ann: 67, bob: 30, fees: 1, clearing: 2 });
}, 60_000);

test('a restart forwards only what is open, although the clearing account was never empty', async () => {
  await openCustomers();
  await ask('deposit', { id: 'card', to: 'ann', amount: 100 });
  await kill('wallet');
  const commit = (transfer) => client.ledger.transfer(transfer, { durability: 'committed' });
  const payIn = (id) => commit({ id, from: 'ann', to: 'clearing', amount: 11n, memo: 'to bob, fee 1' });
  await payIn('pay/done');
  await payIn('pay/half');
  // This payment has left in one piece, so forwarding it again would fail with a line on stderr.
  await commit({ id: 'ann/pay/done', from: 'clearing', to: 'cy', amount: 11n });
  await commit({ id: 'ann/pay/half', from: 'clearing', to: 'bob', amount: 10n });
  await payIn('pay/last');
  start('wallet');
  let errors = '';
  processes.get('wallet').child.stderr.on('data', (chunk) => (errors += chunk));
  await collect(client.ledger.statement('fees', { follow: true, limit: 2 }));
  expect(await balancesOf(['bob', 'fees', 'clearing'])).toEqual({ bob: 20, fees: 2, clearing: 0 });
  expect(errors).not.toContain('pay/done');
}, 60_000);

test('a wrong request moves no money', async () => {
  await openCustomers();
  await ask('deposit', { id: 'card', to: 'ann', amount: 100 });
  const payment = { id: 'order', from: 'ann', to: 'bob', amount: 5, fee: 1 };
  for (const wrong of [{ id: 17 }, { from: 'treasury' }, { to: 'clearing' }, { amount: 0 }, { fee: -1 }]) {
    expect(await ask('pay', { ...payment, ...wrong })).toBe(400);
  }
  expect(await ask('pay', { ...payment, to: 'nobody' })).toBe(404);
  expect(await ask('capture', { id: 'order', from: 'ann' })).toBe(404);
  expect(await balancesOf(['ann', 'clearing'])).toEqual({ ann: 100, clearing: 0 });
}, 60_000);

test('a capture of a part returns the rest once, and refuses every other end of its hold', async () => {
  await openCustomers();
  await ask('deposit', { id: 'card', to: 'ann', amount: 100 });
  await ask('hold', { ...room, to: 'bob', amount: 50 });
  for (const amount of [0, -1, 51, 1.5, '', 'ten', null, true, [30]]) {
    expect([amount, await ask('capture', { ...room, amount })]).toEqual([amount, 400]);
  }
  expect(await ask('capture', { ...room, ammount: 30 })).toBe(400);
  expect(await ask('capture?amount=30', room)).toBe(400);
  expect(await ask('void', { ...room, amount: 30 })).toBe(400);
  expect(await ask('feed?account=ann&since=3')).toBe(400);
  expect(await ask('capture', { ...room, amount: 30 })).toBe(200);
  expect(await ask('capture', { ...room, amount: 30 })).toBe(200);
  for (const amount of [20, 50, undefined]) {
    expect(await answerTo('capture', { ...room, amount })).toMatchObject({ status: 409, error: 'already_captured' });
  }
  expect(await answerTo('void', room)).toMatchObject({ status: 409, error: 'already_captured' });
  expect(await balancesOf(holdAccounts)).toEqual({ ann: 70, bob: 30, escrow: 0, clearing: 0 });
}, 60_000);

test('a capture without an amount is a capture of the whole hold, and one transfer to the payee', async () => {
  await openCustomers();
  await ask('deposit', { id: 'card', to: 'ann', amount: 100 });
  // Holds and releases outlive a version of the service, so their ids and memos must stay as they are here.
  const held = { id: 'hold/room', from: 'ann', to: 'escrow', amount: 50n, memo: 'bob' };
  const released = { id: 'ann/hold/room', from: 'escrow', to: 'bob', amount: 50n, memo: 'captured' };
  await client.ledger.transfer(held);
  expect(await ask('capture', room)).toBe(200);
  expect(await client.ledger.lookup('escrow', released.id)).toMatchObject(released);
  expect(await ask('capture', { ...room, amount: 50 })).toBe(200);
  expect(await ask('capture', { ...room, amount: 30 })).toBe(409);
  expect(await balancesOf(holdAccounts)).toEqual({ ann: 50, bob: 50, escrow: 0, clearing: 0 });
}, 60_000);

test('a repeated hold is answered as held only until it is voided or captured', async () => {
  await openCustomers();
  await ask('deposit', { id: 'card', to: 'ann', amount: 100 });
  for (const [id, way, amount, error] of [
    ['voided', 'void', undefined, 'already_voided'],
    ['whole', 'capture', undefined, 'already_captured'],
    ['part', 'capture', 5, 'already_captured'],
  ]) {
    const request = { id, from: 'ann', to: 'bob', amount: 20 };
    expect(await ask('hold', request)).toBe(200);
    expect(await ask('hold', request)).toBe(200);
    expect(await ask(way, { id, from: 'ann', amount })).toBe(200);
    expect(await answerTo('hold', request)).toMatchObject({ status: 409, error });
  }
  expect(await balancesOf(holdAccounts)).toEqual({ ann: 75, bob: 25, escrow: 0, clearing: 0 });
}, 60_000);

test('a capture of a part that a crash interrupted is finished without its caller, even with the longest names', async () => {
  const payer = 'p'.repeat(50);
  const longHold = { id: 'h'.repeat(50), from: payer };
  await openCustomers();
  await ask('accounts', { account: payer, home: 'S1' });
  await ask('deposit', { id: 'card', to: payer, amount: 100 });
  await ask('hold', { ...longHold, to: 'bob', amount: 50 });
  // Without the home of the clearing account, the capture gets no further than its first transfer.
  await kill('S2');
  const request = { method: 'POST', body: JSON.stringify({ ...longHold, amount: 30 }) };
  const answer = fetch(`http://127.0.0.1:${port}/capture`, request).catch(() => 'none');
  await collect(client.ledger.statement('escrow', { follow: true, limit: 2 }));
  await kill('wallet');
  expect(await answer).toBe('none');
  start('S2');
  start('wallet');
  await collect(client.ledger.statement(payer, { follow: true, limit: 3 }));
  const balances = await balancesOf([payer, 'bob', 'escrow', 'clearing']);
  expect(balances).toEqual({ [payer]: 70, bob: 30, escrow: 0, clearing: 0 });
}, 60_000);

test('each operation succeeds without the homes that the tutorial does not list for it', async () => {
  await openCustomers();
  await ask('deposit', { id: 'card', to: 'bob', amount: 100 });
  await kill('S3');
  expect(await ask('accounts', { account: 'gus', home: 'S3' })).toBe(200);
  expect(await ask('deposit', { id: 'card-2', to: 'ann', amount: 100 })).toBe(200);
  expect(await ask('deposit', { id: 'card-3', to: 'cy', amount: 100 })).toBe(200);
  expect(await ask('pay', { id: 'order', from: 'ann', to: 'cy', amount: 5, fee: 1 })).toBe(200);
  for (const id of ['first', 'second']) expect(await ask('hold', { id, from: 'ann', to: 'bob', amount: 10 })).toBe(200);
  expect(await ask('hold', { id: 'third', from: 'bob', to: 'ann', amount: 10 })).toBe(200);
  start('S3');
  await kill('S2');
  expect(await ask('capture', { id: 'first', from: 'ann' })).toBe(200);
  expect(await ask('void', { id: 'second', from: 'ann' })).toBe(200);
  start('S2');
  await kill('S1');
  expect(await ask('capture', { id: 'third', from: 'bob', amount: 4 })).toBe(200);
}, 60_000);

test(`1,000 operations under kills leave right balances, one release per hold and whole feeds (SEED=${seed})`, async () => {
  const random = seededRandom(seed);
  const below = (count) => drawIndex(random, count);
  const shuffled = (items) => {
    const left = [...items];
    return items.map(() => left.splice(below(left.length), 1)[0]);
  };
  await openCustomers();
  const expected = await balancesOf([...customers, 'treasury', 'clearing', 'fees', 'escrow']);
  const move = (from, to, amount) => {
    expected[from] -= amount;
    expected[to] += amount;
  };
  const feeds = new Map(customers.map((account) => [account, []]));
  for (const [account, payments] of feeds) void readFeed(account, payments);

  const ends = [];
  const operations = {
    async deposit(request) {
      expect(await ask('deposit', { id: request.id, to: request.to, amount: request.amount })).toBe(200);
      move('treasury', request.to, request.amount);
      return 'deposited';
    },
    async pay(request) {
      if (await isRejected('pay', request)) return 'rejected';
      move(request.from, request.to, request.amount);
      move(request.from, 'fees', request.fee);
      return 'paid';
    },
    async hold({ id, from, to, amount }) {
      const request = { id, from, to, amount };
      if (await isRejected('hold', request)) return 'rejected';
      const releases = [
        { name: 'void', path: 'void', body: { id, from }, paid: 0 },
        { name: 'capture', path: 'capture', body: { id, from }, paid: amount },
      ];
      // Two captures race only if their amounts differ. With the same amount, one is a retry of the other.
      for (const part of new Set([below(amount), below(amount)])) {
        if (part > 0) releases.push({ name: 'part', path: 'capture', body: { id, from, amount: part }, paid: part });
      }
      const rivals = shuffled(releases).slice(0, 2);
      const statuses = await Promise.all(rivals.map(({ path, body }) => ask(path, body)));
      expect(new Set(statuses)).toEqual(new Set([200, 409]));
      expect(await ask('hold', request)).toBe(409);
      const winner = rivals[statuses.indexOf(200)];
      move(from, to, winner.paid);
      return winner.name;
    },
  };
  let begun = 0;
  const work = async () => {
    while (begun < 1000) {
      begun++;
      const number = begun;
      // Some kills come in pairs, so that the majority is lost too.
      if (number % 60 === 0) await restart(shuffled(servers).slice(0, 1 + below(2)));
      if (number % 70 === 0) await restart(['wallet']);
      const [from, to] = shuffled(customers);
      const request = { id: `n${number}`, from, to, amount: 1 + below(200), fee: below(90) };
      const [operation] = shuffled(Object.values(operations));
      ends.push(await operation(request));
    }
  };
  await Promise.all(Array.from({ length: 8 }, work));

  expect(ends).toHaveLength(1000);
  expect(new Set(ends)).toEqual(new Set(['deposited', 'paid', 'rejected', 'capture', 'part', 'void']));
  expect(await balancesOf(Object.keys(expected))).toEqual(expected);
  for (const [account, payments] of feeds) {
    const movements = await collect(client.ledger.statement(account, { requireMajority: true }));
    const incoming = movements.filter(({ amount }) => amount > 0n);
    await until(() => payments.length >= incoming.length, `the feed of ${account} has caught up`);
    expect(payments).toEqual(incoming.map(({ number, id, amount }) => ({ number, id, amount: Number(amount) })));
  }
}, 600_000);

function start(name) {
  const server = ['bin/synod-paxos-server.js', '--config', 'wallet.yaml', '--id', name, '--data', `data/${name}`];
  const [program, ...args] = name === 'wallet' ? ['examples/wallet.mjs', String(port), addresses.join()] : server;
  const child = spawn(process.execPath, [join(repository, program), ...args], {
    cwd: folder,
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  child.stderr.resume();
  writeFileSync(join(folder, `${name}.pid`), String(child.pid));
  processes.set(name, { child, exited: once(child, 'exit') });
}

async function kill(name) {
  const { child, exited } = processes.get(name);
  child.kill('SIGKILL');
  await exited;
}

async function restart(names) {
  await Promise.all(names.map(kill));
  testEnded.signal.throwIfAborted();
  for (const name of names) start(name);
}

/** The HTTP status with which a request is decided. */
async function ask(path, body) {
  const { status } = await answerTo(path, body);
  return status;
}

/** Repeats a request until it is decided, as the tutorial says, and returns its HTTP status and its error code. */
async function answerTo(path, body) {
  const { signal } = testEnded;
  const request = body ? { method: 'POST', body: JSON.stringify(body) } : {};
  for (;;) {
    try {
      const response = await fetch(`http://127.0.0.1:${port}/${path}`, request);
      const { error } = await response.json();
      if (response.status !== 503) return { status: response.status, error };
    } catch {
      // The service is down.
    }
    await sleep(retryMs);
    signal.throwIfAborted();
  }
}

async function isRejected(path, body) {
  const status = await ask(path, body);
  expect([200, 402]).toContain(status);
  return status === 402;
}

/** Adds each line of a feed to `payments`, and resumes after the last one whenever the service is back. */
async function readFeed(account, payments) {
  const { signal } = testEnded;
  while (!signal.aborted) {
    const after = payments.at(-1)?.number ?? 0;
    try {
      const response = await fetch(`http://127.0.0.1:${port}/feed?account=${account}&after=${after}`);
      for await (const line of createInterface(Readable.fromWeb(response.body))) {
        if (response.ok) payments.push(JSON.parse(line));
      }
    } catch {
      // The service is down.
    }
    await sleep(retryMs);
  }
}

async function openCustomers() {
  for (const [i, account] of customers.entries()) {
    expect(await ask('accounts', { account, home: servers[i % servers.length] })).toBe(200);
  }
}

async function balancesOf(accounts) {
  const balances = {};
  for (const account of accounts) balances[account] = Number(await client.ledger.committedBalance(account));
  return balances;
}
