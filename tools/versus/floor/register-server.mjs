// A server of the floor: writes a client's frame into its file with one sync, sends it to its peers, who do the same, and
// answers once as many as were asked for have. What arrives meanwhile is the next write. A read asks peers, and no disk.
// Arguments: folder, how many peers must answer.
import { dial, itemBytes, kinds, phases, serve } from './frames.mjs';
import { openJournal } from './journal.mjs';

const [folder, answersNeeded] = [process.argv[2], Number(process.argv[3])];

const sync = openJournal(folder);
const values = new Map();
const peers = [];

let unwritten = [];

function put(bytes, done) {
  for (let at = 0; at < bytes.length; at += itemBytes) {
    values.set(bytes.toString('latin1', at + 4, at + 12), bytes.toString('latin1', at + 12, at + 28));
  }
  if (unwritten.length === 0) setImmediate(write);
  unwritten.push({ bytes, done });
}

function write() {
  const group = unwritten;
  unwritten = [];
  sync(Buffer.concat(group.map(({ bytes }) => bytes)));
  for (const { done } of group) done();
}

let lastFrame = 0;
const asked = new Map();

/** `done`: as many as needed have answered. */
function askPeers(phase, bytes, done) {
  const number = ++lastFrame;
  asked.set(number, { left: answersNeeded, done });
  const frame = Buffer.allocUnsafe(5 + bytes.length);
  frame[0] = phase;
  frame.writeUInt32LE(number, 1);
  frame.set(bytes, 5);
  for (const peer of phase === phases.write ? peers : peers.slice(0, answersNeeded)) peer.write(frame);
}

function answered(frame) {
  const number = frame.readUInt32LE(0);
  const frameAsked = asked.get(number);
  if (!frameAsked || --frameAsked.left > 0) return;
  asked.delete(number);
  frameAsked.done();
}

function serveClient(call, frame) {
  const [phase, bytes] = [frame[0], frame.subarray(1)];
  const answer = () => {
    const numbers = Buffer.allocUnsafe((bytes.length / itemBytes) * 4);
    for (let i = 0; i < numbers.length; i += 4) bytes.copy(numbers, i, i * (itemBytes / 4), i * (itemBytes / 4) + 4);
    call.write(numbers);
  };
  if (phase === phases.write) put(bytes, () => askPeers(phase, bytes, answer));
  else askPeers(phase, bytes, answer);
}

function servePeer(call, frame) {
  const [number, bytes] = [frame.subarray(1, 5), frame.subarray(5)];
  if (frame[0] === phases.write) return put(bytes, () => call.write(Buffer.from(number)));
  const found = [number];
  for (let at = 0; at < bytes.length; at += itemBytes) {
    found.push(Buffer.from(values.get(bytes.toString('latin1', at + 4, at + 12)), 'latin1'));
  }
  call.write(Buffer.concat(found));
}

serve({
  client: serveClient,
  peer: servePeer,
  link: (ports) => peers.push(...ports.map((port) => dial(port, kinds.peer, answered))),
});
