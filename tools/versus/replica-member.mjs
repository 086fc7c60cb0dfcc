// `node replica-member.mjs CHECKOUT CERTS CONTROL DIRECTORY SELF ADDRESS...`: a program that embeds one replica. It submits
// commands itself when embedded.mjs asks it to, by HTTP at the address CONTROL. CERTS is empty for plain text.
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { pathToFileURL } from 'node:url';
import { closedLoop } from './closed-loop.mjs';

const [checkout = '', certs = '', control = '', dataDirectory = '', self = '', ...addresses] = process.argv.slice(2);
/** @type {typeof import('@synod/replica')} */
const { startReplica } = await import(pathToFileURL(join(checkout, 'packages/replica/dist/index.js')).href);

const servers = addresses.map((address, i) => ({ id: `S${i + 1}`, address }));
const id = `S${addresses.indexOf(self) + 1}`;
const pem = (/** @type {string} */ file) => readFileSync(join(certs, file));
const secure = certs ? { tls: { ca: pem('ca.pem'), cert: pem(`${id}.pem`), key: pem(`${id}.key`) } } : {};
let count = 0;
const replica = await startReplica({ cluster: 'versus', servers, id, dataDirectory, ...secure, apply: () => ++count });

const write = () => replica.submit('0123456789abcdef').then(() => 1);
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
  '/load': (load) => closedLoop(write, load),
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
