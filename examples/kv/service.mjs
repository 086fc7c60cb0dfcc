// A web service with the store inside. It runs alone, or with ADDRESS and DISCOVER as one of several instances.
//
//   curl 127.0.0.1:8080                        the greeting, or the status 503 while the instance is not ready
//   curl -X PUT -d hi 127.0.0.1:8080           changes the greeting on every instance
//   curl -X PUT -d milk 127.0.0.1:8080/notes/a saves a note
//   curl 127.0.0.1:8080/notes/                 the notes whose paths begin like this one
import { once } from 'node:events';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { openKv } from 'synod/kv';

const {
  ADDRESS, // the host:port at which the other instances reach this one
  DISCOVER, // a DNS name with a port, or addresses with commas between them
  CLUSTER = 'service', // give each deployment its own name, so that production never joins staging
  VOTERS = '3', // docs/operating/instances.md says what to set for fewer than three instances
  FOUND = 'true', // set it to false once the cluster exists
  DATA = 'data/service',
  HOST = '127.0.0.1',
  PORT = '8080',
} = process.env;

function storeOptions() {
  if (!ADDRESS && !DISCOVER) return { dataDirectory: DATA };
  return {
    dataDirectory: DATA,
    cluster: CLUSTER,
    address: ADDRESS,
    discover: DISCOVER,
    voters: Number(VOTERS),
    found: FOUND === 'true',
  };
}

// Synod installs no signal handlers. Add yours before it starts. With `on`, a second signal does not end the process.
const stopRequested = new Promise((resolve) => {
  process.on('SIGTERM', resolve);
  process.on('SIGINT', resolve);
});

const kv = await openKv(storeOptions());

// Live configuration: every instance follows the key.
let greeting;
async function followGreeting() {
  for await (const { entry } of kv.watch('config/greeting', { initial: true })) {
    greeting = entry?.value;
  }
}

// A cron job: only the elected instance runs it.
async function runJobs({ signal, token }) {
  for (;;) {
    signal.throwIfAborted(); // the leadership may have been lost
    console.log(`job run with the token ${token}`);
    await sleep(1000, undefined, { signal });
  }
}

async function answer(request) {
  if (!server.listening) throw new Error('stopping');
  const { ready, problem } = kv.replica.status();
  if (ready === false) throw new Error(`not ready: ${problem}`); // a single-node store has no `ready`

  const isNote = request.url.startsWith('/notes/');
  if (request.method === 'PUT') {
    const key = isNote ? request.url : 'config/greeting';
    await kv.put(key, await text(request));
    return 'saved';
  }
  if (isNote) {
    const notes = await kv.list(request.url);
    return JSON.stringify(notes.map(({ key, value }) => ({ key, value })));
  }
  return greeting ?? 'hello';
}

const server = createServer(async (request, response) => {
  response.setHeader('content-type', 'text/plain; charset=utf-8');
  try {
    response.end(await answer(request));
  } catch (error) {
    response.writeHead(503).end(error.message);
  }
});

const inFlight = new Set();
server.on('request', (request, response) => {
  inFlight.add(response);
  response.on('close', () => inFlight.delete(response));
});

// Waits up to five seconds for requests, but never for connections, which a client may keep open.
async function closeServer() {
  server.close();
  const answers = [...inFlight].map((response) => once(response, 'close'));
  await Promise.race([Promise.allSettled(answers), sleep(5000, undefined, { ref: false })]);
  server.closeAllConnections();
}

async function run() {
  server.listen(PORT, HOST);
  await once(server, 'listening');
  await Promise.all([followGreeting(), kv.elect('cron', runJobs)]);
}

try {
  await Promise.race([stopRequested, run()]);
} finally {
  await closeServer();
  await kv.close(); // releases the locks, and hands over the vote
}
