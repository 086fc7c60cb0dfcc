import { EventEmitter, once } from 'node:events';
import { afterAll, afterEach, beforeAll, describe, expect, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { openKv, type Kv } from '@synod/kv';
import { freeAddresses } from '@synod/server/testing';
import { hasEtcd, Servers, spawnEtcd } from '../test/servers.js';

let servers: Servers;
let adminAddresses: readonly string[];
let kv: Kv;
const started: Etcdctl[] = [];

/** One run of `etcdctl`. */
class Etcdctl {
  output = '';
  errors = '';
  readonly exit: Promise<number | null>;
  readonly #child: ReturnType<typeof spawnEtcd>;
  readonly #changed = new EventEmitter();
  #hasEnded = false;

  constructor(command: string, { input = '', endpoints = servers.endpoints } = {}) {
    const flags = [`--endpoints=${endpoints.join()}`, '--dial-timeout=60s', '--command-timeout=60s'];
    this.#child = spawnEtcd('etcdctl', [...flags, ...command.split(' ')]);
    this.#child.stdin.on('error', () => {}).end(input);
    this.#child.stderr.setEncoding('utf8').on('data', (text: string) => (this.errors += text));
    this.#child.stdout.setEncoding('utf8').on('data', (text: string) => {
      this.output += text;
      this.#changed.emit('change');
    });
    this.exit = once(this.#child, 'close').then(([code]) => {
      this.#hasEnded = true;
      this.#changed.emit('change');
      return code as number | null;
    });
    started.push(this);
  }

  async printed(text: string): Promise<void> {
    while (!this.output.includes(text) && !this.#hasEnded) await once(this.#changed, 'change');
    if (!this.output.includes(text)) throw new Error(`it ended without ${text}: ${this.output}${this.errors}`);
  }

  /** On SIGINT, it gives up its lock or leadership. */
  stop(signal: NodeJS.Signals = 'SIGINT'): Promise<unknown> {
    this.#child.kill(signal);
    return this.exit;
  }
}

/** Returns the lines that a successful run has printed, without the empty ones. */
async function etcdctl(...args: ConstructorParameters<typeof Etcdctl>): Promise<string[]> {
  const run = new Etcdctl(...args);
  if ((await run.exit) !== 0) throw new Error(run.errors);
  return run.output.split('\n').filter(Boolean);
}

/** Waits until so many hold a lock or wait for it. */
async function untilQueued(name: string, count: number): Promise<void> {
  await until(async () => (await kv.list(`${name}/`)).length >= count);
}

async function countWatchers(): Promise<number> {
  let count = 0;
  for (const admin of adminAddresses) {
    const response = await fetch(`http://${admin}/metrics`);
    count += Number(/^synod_kv_watchers\S* (\d+)$/m.exec(await response.text())![1]);
  }
  return count;
}

(hasEtcd ? describe : describe.skip)('etcdctl on three servers (needs etcdctl)', () => {
  beforeAll(async () => {
    servers = await Servers.make(3);
    adminAddresses = await freeAddresses(3);
    await Promise.all(servers.ids.map((id, i) => servers.start(id, '--admin', adminAddresses[i]!)));
    await servers.leader();
    kv = servers.keep(await openKv({ endpoints: servers.endpoints, timeoutMs: 60_000 }));
  });
  afterEach(() => Promise.all(started.splice(0).map((run) => run.stop('SIGKILL'))));
  afterAll(() => servers?.close());

  test('hashes the store alike on all servers, defragments, and moves the leader, which raises the term', async () => {
    const hashes = async () => new Set((await etcdctl('endpoint hashkv')).map((line) => line.split(', ')[1]));
    const term = async () => Number(/"raft_term":(\d+)/.exec((await etcdctl('put hashed x -w json'))[0]!)![1]);
    const [before, firstTerm, after] = [await hashes(), await term(), await hashes()];
    expect([before.size, after.size]).toEqual([1, 1]);
    expect(after).not.toEqual(before);
    expect(await etcdctl('defrag')).toHaveLength(3);
    const leader = await servers.leader();
    const [id, , name] = (await etcdctl('member list'))
      .map((line) => line.split(', '))
      .findLast((row) => row[2] !== leader)!;
    await etcdctl(`move-leader ${id}`);
    expect(await servers.leader()).toBe(name);
    expect(await term()).toBeGreaterThan(firstTerm);
  });

  test('removes a member once (large)', async () => {
    const own = servers.keep(await Servers.start(3));
    const options = { endpoints: [own.endpointOf('S1')] };
    const [id] = (await etcdctl('member list', options)).find((line) => line.includes('S3'))!.split(', ');
    await etcdctl(`member remove ${id}`, options);
    expect(await etcdctl('member list', options)).toHaveLength(2);
    await expect(etcdctl(`member remove ${id}`, options)).rejects.toThrow('member not found');
  });

  test('puts, gets and deletes keys', async () => {
    expect(await etcdctl('put fruit/apple red')).toEqual(['OK']);
    await etcdctl('put fruit/lime green');
    expect(await etcdctl('put fruit/apple gold --prev-kv')).toEqual(['OK', 'fruit/apple', 'red']);
    expect(await etcdctl('get fruit/ --prefix')).toEqual(['fruit/apple', 'gold', 'fruit/lime', 'green']);
    expect(await etcdctl('get fruit/ --prefix --sort-by=MODIFY --limit=1 --order=ASCEND')).toEqual([
      'fruit/lime',
      'green',
    ]);
    expect(await etcdctl('del fruit/ --prefix')).toEqual(['2']);
    expect(await etcdctl('get fruit/apple')).toEqual([]);
  });

  test('runs either branch of a transaction', async () => {
    const input = 'create("once") = "0"\n\nput once first\n\nget once\n\n';
    expect(await etcdctl('txn', { input })).toEqual(['SUCCESS', 'OK']);
    expect(await etcdctl('txn', { input })).toEqual(['FAILURE', 'once', 'first']);
  });

  test('reads and watches the past until it is compacted', async () => {
    const [first, second] = [await kv.put('past', 'old'), await kv.put('past', 'new')];
    expect(await etcdctl(`get past --rev=${first}`)).toEqual(['past', 'old']);
    const watch = new Etcdctl(`watch past --rev=${first}`);
    await watch.printed('PUT\npast\nold\nPUT\npast\nnew\n');
    await kv.delete('past');
    await watch.printed('new\nDELETE\npast\n');
    expect(await etcdctl(`compaction ${second}`)).toEqual([`compacted revision ${second}`]);
    // A linearizable read comes first, so that this server has applied the compaction when the watch begins.
    const endpoints = servers.endpoints.slice(0, 1);
    for (const command of ['get', 'watch']) {
      await expect(etcdctl(`${command} past --rev=${first}`, { endpoints })).rejects.toThrow(
        'required revision has been compacted',
      );
    }
  });

  test('grants, renews, lists and revokes a lease', async () => {
    const id = /^lease (\w+) granted with TTL\(600s\)$/.exec((await etcdctl('lease grant 600'))[0]!)![1]!;
    await etcdctl(`put leased yes --lease=${id}`);
    expect(await etcdctl(`lease keep-alive --once ${id}`)).toEqual([`lease ${id} keepalived with TTL(600)`]);
    expect((await etcdctl(`lease timetolive --keys ${id}`))[0]).toMatch(
      /remaining\(\d+s\), attached keys\(\[leased\]\)/,
    );
    expect(await etcdctl('lease list')).toContain(id);
    expect(await etcdctl(`lease revoke ${id}`)).toEqual([`lease ${id} revoked`]);
    expect(await etcdctl('get leased')).toEqual([]);
    await expect(etcdctl(`lease revoke ${id}`)).rejects.toThrow('requested lease not found');
  });

  test('finds all members through one URL, with their status and health', async () => {
    const urls = servers.endpoints.map((endpoint) => `http://${endpoint}`);
    const one = { endpoints: urls.slice(0, 1) };
    const column = (lines: string[], index: number) => lines.map((line) => line.split(', ')[index]);
    let members: string[];
    // Each server records its client URL soon after it starts.
    do members = await etcdctl('member list', one);
    while (column(members, 4).includes(''));
    expect(members.map((line) => line.split(', ').slice(1))).toEqual(
      servers.ids.map((id, i) => ['started', id, `http://${servers.addressOf(id)}`, urls[i], 'false']),
    );
    const status = await etcdctl('endpoint status --cluster', one);
    expect([0, 1, 2].map((index) => column(status, index))).toEqual([
      urls,
      column(members, 0),
      urls.map(() => '3.5.13'),
    ]);
    expect(column(status, 4)).toContain('true');
    const health = new Etcdctl('endpoint health --cluster', one);
    expect(await health.exit).toBe(0);
    for (const url of urls) expect(health.output + health.errors).toContain(`${url} is healthy`);
    expect(await etcdctl('alarm list')).toEqual([]);
  });

  test('etcdctl lock and kv.lock exclude each other', async () => {
    const first = new Etcdctl('lock --ttl=60 shared');
    await first.printed('shared/');
    await expect(kv.lock('shared', () => {}, { timeoutMs: 0 })).rejects.toMatchObject({ code: 'deadline' });
    await first.stop();
    const second = await kv.lock(
      'shared',
      async () => {
        const waiting = new Etcdctl('lock --ttl=60 shared echo locked');
        await untilQueued('shared', 2);
        await etcdctl('get shared/ --prefix');
        expect(waiting.output).toBe('');
        return waiting;
      },
      { ttl: 60 },
    );
    expect([await second.exit, second.output]).toEqual([0, 'locked\n']);
  });

  test('etcdctl lock and the Lock service exclude each other', async () => {
    const post = async (method: string, request: object) => {
      const url = `http://${servers.endpoints[0]}/v3/lock/${method}`;
      return (await fetch(url, { method: 'POST', body: JSON.stringify(request) })).json() as Promise<object>;
    };
    const first = new Etcdctl('lock --ttl=60 mixed');
    await first.printed('mixed/');
    const second = post('lock', { name: btoa('mixed') });
    await untilQueued('mixed', 2);
    const third = new Etcdctl('lock --ttl=60 mixed');
    expect(await Promise.race([second, untilQueued('mixed', 3)])).toBeUndefined();
    await first.stop();
    const held = await second;
    await etcdctl('get mixed/ --prefix');
    expect(third.output).toBe('');
    await post('unlock', held);
    await third.printed('mixed/');
  });

  test('a watch, a lock and an election go on when the leading server is killed', async () => {
    const leader = await servers.leader();
    const revision = await kv.put('news', 'before');
    const watch = new Etcdctl(`watch news --rev=${revision}`);
    const [holder, winner] = [new Etcdctl('lock --ttl=60 job'), new Etcdctl('elect chair ann')];
    await Promise.all([watch.printed('before'), holder.printed('job/'), winner.printed('ann')]);
    const [waiter, runnerUp] = [new Etcdctl('lock --ttl=60 job'), new Etcdctl('elect chair bob')];
    await Promise.all([untilQueued('job', 2), untilQueued('chair', 2)]);
    // etcdctl does not repeat the transaction that queues it. It has the answer once it watches its predecessor.
    await until(async () => (await countWatchers()) === [watch, waiter, runnerUp].length);

    await servers.kill(leader);
    await servers.leader();
    await etcdctl('put news after');
    await watch.printed('after\n');
    expect(watch.output).toBe('PUT\nnews\nbefore\nPUT\nnews\nafter\n');
    const observer = new Etcdctl('elect --listen chair');
    await observer.printed('ann');
    expect([waiter, runnerUp].map(({ output }) => /^(job|chair)\//m.test(output))).toEqual([false, false]);
    await Promise.all([holder.stop(), winner.stop()]);
    await Promise.all([waiter.printed('job/'), runnerUp.printed('bob'), observer.printed('bob')]);
  });
});
