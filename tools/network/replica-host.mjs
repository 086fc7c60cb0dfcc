// `node replica-host.mjs OPTIONS.json PORT`: a replica that holds one value. `POST /write` and `POST /read` take and return JSON.
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { startReplica } from '@synod/replica';

const [options = '', port] = process.argv.slice(2);
/** @type {unknown} */
let value = null;
const replica = await startReplica({
  ...JSON.parse(readFileSync(options, 'utf8')),
  apply: (command) => (value = command),
});

const limits = { timeoutMs: 2000 };
createServer((request, response) => {
  json(request)
    .then((command) =>
      request.url === '/write' ? replica.submit(command, limits) : replica.sync(limits).then(() => value),
    )
    .then(
      (result) => response.end(JSON.stringify(result)),
      ({ message, definite }) => response.writeHead(503).end(JSON.stringify({ message, definite })),
    );
}).listen(Number(port), '0.0.0.0');

process.on('SIGTERM', () => void replica.stop());
const failure = await replica.ended;
await replica.stop();
if (failure) throw failure;
process.exit(0);
