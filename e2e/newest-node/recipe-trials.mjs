// @ts-nocheck -- it is copied beside the files of docs/start/replica-recipes.md, and prints what a trial of one finds.
import { once } from 'node:events';
import { DatabaseSync } from 'node:sqlite';
import { json } from 'node:stream/consumers';
import { freeAddresses } from 'synod/cluster';
import { startReplica } from 'synod/replica';

const name = process.argv[2];
const servers = (await freeAddresses(3)).map((address, i) => ({ id: `S${i + 1}`, address }));
const ids = servers.map(({ id }) => id);
const start = (id, options) => startReplica({ cluster: name, id, servers, dataDirectory: `${name}/${id}`, ...options });
const { watchChanges } = await import(`${import.meta.dirname}/changes.mjs`);

/** Leaves the third server so far behind that it needs a snapshot. */
async function moveOn(replicas, command) {
  for (let i = 0; i < 40; i++) await replicas[0].submit(command);
  for (const replica of replicas.slice(0, 2)) {
    await replica.sync();
    await replica.takeSnapshot();
  }
}

const trials = {
  async sqlite() {
    const { openStock } = await import(`${import.meta.dirname}/stock.mjs`);
    const [stocks, replicas] = [[], []];
    async function open(i) {
      stocks[i] = openStock(`${ids[i]}.db`);
      replicas[i] = await start(ids[i], stocks[i].options);
    }
    const read = (i) => replicas[i].sync().then(() => stocks[i].countOf('nails'));
    const add = (amount) => replicas[0].submit({ item: 'nails', amount });
    await Promise.all([0, 1, 2].map(open));
    await add(100);
    const refusals = await Promise.all(
      [add(-101), replicas[0].submit(null)].map((call) => call.catch((error) => error.message)),
    );

    await read(2);
    const other = new DatabaseSync('S3.db');
    other.exec('BEGIN IMMEDIATE');
    await Promise.all([add(-10), add(-20)]);
    const halted = (await replicas[2].ended).code;
    await replicas[2].stop();
    other.close();
    await open(2);
    const afterRestart = await Promise.all([0, 1, 2].map(read));

    await replicas[2].stop();
    await add(1);
    await moveOn(replicas, { item: 'screws', amount: 1 });
    await open(2);
    const afterRestore = await read(2);

    new DatabaseSync('S3.db').exec("UPDATE stock SET count = 5 WHERE item = 'nails'");
    const found = once(replicas[2], 'divergence');
    await add(1);
    await found;
    const verdicts = replicas.map((replica) => replica.status().divergence?.verdict ?? null);
    return { refusals, halted, afterRestart, afterRestore, verdicts };
  },

  async schema() {
    const { openStock } = await import(`${import.meta.dirname}/stock.mjs`);
    const { openPricedStock } = await import(`${import.meta.dirname}/priced-stock.mjs`);
    async function open(id, openWith) {
      const { db, options } = openWith(`schema-${id}.db`);
      return Object.assign(await start(id, options), { db });
    }
    const order = (replica, amount) =>
      replica.submit({ item: 'nails', amount }, { id: `${amount}`, sufficientVersion: 1 }).then(
        () => 'taken',
        (error) => error.message,
      );
    const replicas = await Promise.all(ids.map((id) => open(id, openStock)));
    const orders = async (replica) => [await order(replica, 5), await order(replica, -9)];
    const answers = [await orders(replicas[0])];
    for (const [i, id] of ids.entries()) {
      await replicas[i].stop();
      replicas[i] = await open(id, openPricedStock);
      answers.push(await orders(replicas[i]));
    }
    await replicas[2].submit({ item: 'nails', price: 2 });
    await replicas[2].stop();
    await moveOn(replicas, { item: 'nails', price: 3 });
    replicas[2] = await open('S3', openPricedStock);
    await order(replicas[2], 1);
    await Promise.all(replicas.map((replica) => replica.sync()));
    const rows = replicas.map(({ db }) => db.prepare('SELECT * FROM stock').get());
    return { answers, rows, hasDiverged: replicas.some((replica) => replica.status().divergence) };
  },

  async outbox() {
    const { sendAsLeader } = await import(`${import.meta.dirname}/outbox.mjs`);
    const received = new Map();
    const senders = new Set();
    let [failures, areLeaders] = [1, true];
    async function open(id) {
      const outbox = new Map();
      const apply = ({ mail, sent }, { index }) => void (mail ? outbox.set(index, mail) : outbox.delete(sent));
      const { options, until } = watchChanges({ apply });
      const replica = await start(id, { apply: options.apply });
      const send = async (mail, key) => {
        if (failures-- > 0) throw new Error('the mail server is down');
        areLeaders &&= replica.status().leader === id;
        senders.add(id);
        received.set(key, mail);
      };
      void sendAsLeader(replica, () => outbox, send);
      const post = (mail) => replica.submit({ mail }).then(() => until(() => outbox.size === 0));
      return { replica, post };
    }
    const all = await Promise.all(ids.map(open));
    await all[0].post('first');
    const leader = all.find(({ replica }) => senders.has(replica.id));
    await leader.replica.stop();
    await all.find((each) => each !== leader).post('second');
    return { mails: [...received.values()], areLeaders, senders: senders.size };
  },

  async changes() {
    async function open(id) {
      const state = { total: 0 };
      const apply = (amount) => (state.total += amount);
      const restore = async (data) => void (state.total = await json(data));
      const { options, until } = watchChanges({ apply, restore });
      const totalAbove = (least, signal) => until(() => state.total > least, { signal }).then(() => state.total);
      const replica = await start(id, { ...options, snapshot: () => Buffer.from(String(state.total)) });
      return Object.assign(replica, { totalAbove });
    }
    const replicas = await Promise.all(ids.map(open));
    const waiting = replicas[2].totalAbove(0);
    await replicas[0].submit(1);
    const byCommand = await waiting;
    await replicas[2].stop();
    await moveOn(replicas, 1);
    const returned = await open('S3');
    const byRestore = await returned.totalAbove(40);
    const aborted = await returned.totalAbove(99, AbortSignal.timeout(10)).catch((error) => error.name);
    return { byCommand, byRestore, aborted };
  },
};

console.log(JSON.stringify(await trials[name]()));
process.exit(0);
