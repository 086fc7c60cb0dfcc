// `node replica-member.mjs CHECKOUT CERTS WORK CONTROL DIRECTORY SELF ADDRESS...`: a program that embeds one replica, or the
// key-value store if WORK is `put` or `lock`. It makes load itself when embedded.mjs asks it to, by HTTP at the address
// CONTROL. CERTS is empty for plain text.
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { pathToFileURL } from 'node:url';
import { closedLoop } from './closed-loop.mjs';
import { kvLoad } from './kv-load.mjs';

/** @typedef {import('./kv-load.mjs').Load} Load */

const [checkout = '', certs = '', work = '', control = '', dataDirectory = '', self = '', ...addresses] =
  process.argv.slice(2);
const built = (/** @type {string} */ name) =>
  import(pathToFileURL(join(checkout, 'packages', name, 'dist/index.js')).href);

const servers = addresses.map((address, i) => ({ id: `S${i + 1}`, address }));
const id = `S${addresses.indexOf(self) + 1}`;
const pem = (/** @type {string} */ file) => readFileSync(join(certs, file));
const secure = certs ? { tls: { ca: pem('ca.pem'), cert: pem(`${id}.pem`), key: pem(`${id}.key`) } } : {};
const options = { cluster: 'versus', servers, id, dataDirectory, ...secure };

async function embedReplica() {
  /** @type {typeof import('@synod/replica')} */
  const { startReplica } = await built('replica');
  let count = 0;
  const replica = await startReplica({ ...options, apply: () => ++count });
  const write = () => replica.submit('0123456789abcdef').then(() => 1);
  return { replica, write, drive: (/** @type {Load} */ load) => closedLoop(write, load) };
}

/** @param {import('./kv-load.mjs').Work} work */
async function embedKv(work) {
  /** @type {typeof import('@synod/kv')} */
  const { openKv } = await built('kv');
  const kv = await openKv(options);
  return {
    replica: kv.replica,
    write: () => kv.put('ready', ''),
    drive: (/** @type {Load} */ load) => kvLoad(kv, work, load),
  };
}

const { replica, write, drive } = await (work === 'put' || work === 'lock' ? embedKv(work) : embedReplica());
let sliceMs = 0;

/** Computes for one slice, lets the event loop take one turn, and repeats. */
function block() {
  for (const end = performance.now() + sliceMs; performance.now() < end;);
  if (sliceMs > 0) setImmediate(block);
}

/** @type {Record<string, (body: any) => unknown>} */
const routes = {
  '/leads': () => replica.status().leader === id,
  '/write': write,
  '/load': drive,
  '/block': (ms) => {
    sliceMs = ms;
    setImmediate(block);
    return ms;
  },
};

const { hostname, port } = new URL(`http://${control}`);
createServer(async (request, response) => {
  try {
    response.end(JSON.stringify(await routes[request.url ?? '']?.(await json(request))));
  } catch (error) {
    response.writeHead(500).end(String(error));
  }
}).listen(Number(port), hostname);
