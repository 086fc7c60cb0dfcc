// Runs one of Synod's pure machines on a real disk and socket. Start it three times, with the numbers 1, 2 and 3:
//   node machines.mjs register|tokens|paxos|ledger NUMBER
// The three wait for each other, and each prints one result. Stop one with Ctrl-C and start it again: its data is kept.
import { setTimeout as sleep } from 'node:timers/promises';
import { NodeLoop, systemClock } from 'synod/kernel';
import { ledgerMachine } from 'synod/ledger';
import { messageCodec, replicatedLog } from 'synod/paxos';
import { registerMachine } from 'synod/register';
import { GrpcHost, PeerLinks } from 'synod/rpc/server';
import { LevelStorage } from 'synod/storage';
import { LoopRegisters, readScheme, SearchPool, TokenManager } from 'synod/tokens';
import { paxosMessageCodec } from 'synod/transport/server/ledger';
import { registerMessageCodec } from 'synod/transport/server/registers';

// A node's id is its address, as in a token scheme.
const members = ['127.0.0.1:7001', '127.0.0.1:7002', '127.0.0.1:7003'];
const [name, number] = process.argv.slice(2);
const self = members[Number(number) - 1];
const common = { self, members, random: Math.random };
/** The hash that the first block of a chain names as its predecessor. */
const genesis = '0'.repeat(64);
const text = { write: (writer, value) => writer.text(value), read: (reader) => reader.text() };

/** Each system is a machine, the codec of its messages, and something to do with a node of it. */
const systems = {
  register: {
    machine: () => registerMachine({ ...common, replicaSetOf: () => ({ writer: 'any', replicas: members }) }),
    codec: registerMessageCodec,
    async use(node) {
      const { value = '' } = await ask(node, { type: 'read', key: self });
      const starts = Number(Buffer.from(value).toString()) + 1;
      await ask(node, { type: 'write', key: self, value: Buffer.from(String(starts)) });
      return `this is start ${starts}`;
    },
  },
  tokens: {
    machine: () => registerMachine({ ...common, replicaSetOf: () => ({ writer: members[0], replicas: members }) }),
    codec: registerMessageCodec,
    async use(node) {
      const [writer, ...readers] = members;
      const scheme = readScheme(JSON.stringify([{ token: 101, writer, readers }]), { file: 'the scheme' });
      const registers = new LoopRegisters((command, done) => node.invoke(command, done));
      const pool = new SearchPool();
      const tokens = new TokenManager({ self, scheme, registers, pool });
      if (self === writer) await tokens.write({ id: '101', name: 'abc', domain: { low: 1n, mid: 5n, high: 25n } });
      const { tag, token } = await repeatWhile('never_written', () => tokens.read('101'));
      await pool.close();
      return `token 101 is ${token.name}, in version ${tag[0]}`;
    },
  },
  paxos: {
    machine: () => replicatedLog({ ...common, genesis, codec: text }),
    codec: messageCodec(text),
    async use(node) {
      const { sequence, height } = await ask(node, { type: 'append', value: `hello from ${self}` });
      return `entry ${sequence} of this node is in block ${height}`;
    },
  },
  ledger: {
    machine() {
      const accounts = members.map((home, i) => ({ id: `A${i + 1}`, home, initial: 100n }));
      return ledgerMachine({ ...common, accounts, genesis });
    },
    codec: paxosMessageCodec,
    async use(node) {
      const transfer = { id: String(Date.now()), from: `A${number}`, to: number === '1' ? 'A2' : 'A1', amount: 1n };
      const { outcome } = await ask(node, { type: 'transfer', transfer, short: 'reject', durability: 'committed' });
      return `transfer ${outcome.sequence} of this node is ${outcome.committed ? 'in a block' : outcome.reason}`;
    },
  },
};

async function ask(node, command) {
  const result = await new Promise((resolve) => node.invoke(command, resolve));
  if (result.type === 'error') throw result.error;
  return result;
}

async function repeatWhile(code, attempt) {
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (error.code !== code) throw error;
    }
    await sleep(100);
  }
}

/** A new node is ready once its peers have recorded its disk. After a restart it is ready at once, but needs its links. */
async function untilReady(node, links) {
  for (;;) {
    const answer = await ask(node, { type: 'status' });
    const { ready } = answer.status ?? answer;
    if (ready && links.connected.length > 0) return;
    await sleep(20);
  }
}

function fail(error) {
  console.error(error.message);
  process.exit(1);
}

const system = systems[name];
if (!system || !self) fail(new Error('usage: node machines.mjs register|tokens|paxos|ledger 1|2|3'));

const identity = { cluster: name, node: self, format: name };
const storage = await LevelStorage.open({ directory: `data/${name}-${number}`, identity });
const peers = new Map(members.map((address) => [address, address]));
const links = new PeerLinks({ self, cluster: name, fingerprint: '', peers, codec: system.codec });
const definition = system.machine();
const node = await NodeLoop.open({ self, definition, storage, transport: links, clock: systemClock, onFatal: fail });
const host = await GrpcHost.listen({ address: self, services: [links.service] });

let isStopping = false;

async function stop() {
  isStopping = true;
  await node.stop();
  links.close();
  await host.close();
  await storage.close();
  process.exit(0);
}

process.once('SIGTERM', stop).once('SIGINT', stop);
console.error(`${self} waits for its peers`);
try {
  await untilReady(node, links);
  console.log(await system.use(node));
} catch (error) {
  // A node that is stopping refuses every command.
  if (!isStopping) fail(error);
}
