// A server of the ledger's floor. The first leads one round after the other: all promise with their logs, a majority accepts,
// and the commit travels with the next prepare. That is two synced writes a round on each server. A transfer that is short is
// decided by the next block whose promise comes after it. No ballots, ids, hashes, recovery or checks.
// Arguments: folder, its place among the servers, how many there are.
import { keyCount } from '../closed-loop.mjs';
import { dial, initialBalance, kinds, serve, transferBytes } from './frames.mjs';
import { openJournal } from './journal.mjs';

const sync = openJournal(process.argv[2]);
const [place, servers] = process.argv.slice(3).map(Number);
/** The first byte of a request, and of its answer. */
const [prepare, accept] = [0, 1].map((phase) => Buffer.from([phase]));

const spendable = new Array(keyCount).fill(initialBalance);
let client;
let block = Buffer.alloc(0);
/** Transfers since the last promise, and those that it was given after. */
let arrived = { log: [], short: [] };
let promised = { log: [], short: [] };

/** Whether it is covered, and so stands in the log. */
function execute(transfer) {
  const [from, amount] = [transfer.readUInt32LE(4), transfer.readUInt32LE(12)];
  if (spendable[from] < amount) return false;
  spendable[from] -= amount;
  arrived.log.push(transfer);
  return true;
}

function serveClient(call, frame) {
  client = call;
  for (let at = 0; at < frame.length; at += transferBytes) {
    const transfer = frame.subarray(at, at + transferBytes);
    if (!execute(transfer)) arrived.short.push(transfer);
  }
}

/** The client is told numbers: as they are of what is committed, negative of what is refused. */
function commitAndPromise() {
  for (let at = 0; at < block.length; at += transferBytes) {
    spendable[block.readUInt32LE(at + 8)] += block.readUInt32LE(at + 12);
  }
  const answers = promised.log.map((transfer) => transfer.readUInt32LE(0));
  for (const transfer of promised.short) if (!execute(transfer)) answers.push(-transfer.readUInt32LE(0));
  const short = arrived.short.filter((transfer) => !execute(transfer));
  promised = { log: arrived.log, short };
  arrived = { log: [], short: [] };
  const promise = Buffer.concat([prepare, ...promised.log]);
  sync(promise);
  if (answers.length > 0) client.write(Buffer.from(Int32Array.from(answers).buffer));
  return promise;
}

function vote(request) {
  if (request[0] === prepare[0]) return commitAndPromise();
  block = request.subarray(1);
  sync(request);
  return accept;
}

const peers = [];
let logs = [];
let accepted = 0;
/** Blocks in a row that held nothing. After many there is no load, and rounds must not take the machine from whoever has its turn. */
let empty = 0;

/** Its own vote comes when the others' requests have left, which is at the end of this turn or the next. */
function ask(request) {
  for (const peer of peers) peer.write(request);
  setImmediate(() => setImmediate(() => count(vote(request))));
}

/** All have accepted a block when all have promised for the next: streams keep their order. */
function count(answer) {
  if (answer[0] === accept[0]) {
    if (++accepted === Math.floor(servers / 2) + 1) ask(prepare);
  } else if (logs.push(answer.subarray(1)) === servers) {
    const request = Buffer.concat([accept, ...logs]);
    empty = request.length === accept.length ? empty + 1 : 0;
    if (empty < 50) ask(request);
    else setTimeout(ask, 100, request);
    logs = [];
    accepted = 0;
  }
}

serve({
  client: serveClient,
  peer: (call, request) => call.write(vote(request)),
  link(ports) {
    if (place !== 0) return;
    peers.push(...ports.map((port) => dial(port, kinds.peer, count)));
    ask(prepare);
  },
});
