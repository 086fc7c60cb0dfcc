// examples/wallet.mjs on three server processes: as its tutorial shows it, and while the servers and the service are killed.
import { exec, spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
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
const seed = Number(process.env.SEED ?? randomInt(2 ** 31));
const retryMs = 50;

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

test('a wrong request moves no money', async () => {
  await openCustomers();
  await ask('deposit', { id: 'card', to: 'ann', amount: 100 });
  const payment = { id: 'order', from: 'ann', to: 'bob', amount: 5, fee: 1 };
  for (const wrong of [{ id: 17 }, { from: 'treasury' }, { to: 'clearing' }, { amount: 0 }, { fee: -1 }]) {
    expect(await ask('pay', { ...payment, ...wrong })).toBe(400);
  }
  expect(await ask('pay', { ...payment, to: 'nobody' })).toBe(404);
  expect(await ask('capture', payment)).toBe(404);
  expect(await balancesOf(['ann', 'clearing'])).toEqual({ ann: 100, clearing: 0 });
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
      expect(await ask('deposit', request)).toBe(200);
      move('treasury', request.to, request.amount);
      return 'deposited';
    },
    async pay(request) {
      if (await isRejected('pay', request)) return 'rejected';
      move(request.from, request.to, request.amount);
      move(request.from, 'fees', request.fee);
      return 'paid';
    },
    async hold(request, ways) {
      if (await isRejected('hold', request)) return 'rejected';
      const statuses = await Promise.all(ways.map((way) => ask(way, request)));
      expect(new Set(statuses)).toEqual(new Set([200, 409]));
      const winner = ways[statuses.indexOf(200)];
      if (winner === 'capture') move(request.from, request.to, request.amount);
      return winner;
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
      ends.push(await operation(request, shuffled(['capture', 'void'])));
    }
  };
  await Promise.all(Array.from({ length: 8 }, work));

  expect(ends).toHaveLength(1000);
  expect(new Set(ends)).toEqual(new Set(['deposited', 'paid', 'rejected', 'capture', 'void']));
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
  const child = spawn(process.execPath, [join(repository, program), ...args], { cwd: folder, stdio: 'ignore' });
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

/** Repeats a request until it is decided, as the tutorial says, and returns its HTTP status. */
async function ask(path, body) {
  const { signal } = testEnded;
  const request = body ? { method: 'POST', body: JSON.stringify(body) } : {};
  for (;;) {
    try {
      const response = await fetch(`http://127.0.0.1:${port}/${path}`, request);
      await response.text();
      if (response.status !== 503) return response.status;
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
