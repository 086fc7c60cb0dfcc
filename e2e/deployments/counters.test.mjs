// The recipes of the guide on counters, from the tarball, with the real express-rate-limit under node:cluster.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { repository } from '../../tools/build/shipped.mjs';
import { installTimeoutMs, npmInstall, packRoot } from '../support/installed-package.mjs';

const guide = readFileSync(join(repository, 'docs/guides/counters.md'), 'utf8');
const recipes = [...guide.matchAll(/^```js\n(export .*?)^```/gms)].map(([, code]) => code);
const service = `
  import cluster from 'node:cluster';
  import express from 'express';
  import { rateLimit } from 'express-rate-limit';
  import { openKv } from 'synod/kv';
  ${recipes.join('\n')}

  if (cluster.isPrimary) {
    let listening = 0;
    for (let i = 0; i < 4; i++) cluster.fork();
    cluster.on('listening', (_, { port }) => ++listening === 4 && console.log(String(port)));
    cluster.on('exit', () => process.exit(1));
  } else {
    const kv = await openKv({ dataDirectory: 'data', shared: true });
    // This window does not end during a test.
    const windowMs = 5e12;
    const limiter = (prefix, more) => rateLimit({ windowMs, limit: 50, store: rateLimitStore(kv, prefix), ...more });
    const answer = (_, response) => response.json(process.pid);
    const refunding = limiter('refunded/', { skipSuccessfulRequests: true });
    express()
      .get('/limited', limiter('limited/'), answer)
      .get('/brief', limiter('brief/', { windowMs: 500, limit: 1 }), answer)
      .get('/refunded', refunding, answer)
      .get('/late-refund', async (_, response) => {
        const store = rateLimitStore(kv, 'late/');
        store.init({ windowMs });
        await store.decrement('ann');
        response.json((await kv.list('late/')).map(({ value, lease }) => ({ value, expires: Boolean(lease) })));
      })
      .get('/order', async (_, response) => response.json(await onlyOnce(kv, 'a', () => kv.increment('orders/'))))
      .get('/values/:prefix', async ({ params }, response) => {
        response.json((await kv.list(params.prefix)).map(({ value }) => value));
      })
      .listen(0, '127.0.0.1');
  }`;

let primary;
let port;
let complaints = '';

beforeAll(async () => {
  const project = await npmInstall([packRoot(), 'express@5.3.0', 'express-rate-limit@8.7.6']);
  writeFileSync(join(project, 'service.mjs'), service);
  primary = spawn(process.execPath, ['service.mjs'], { cwd: project });
  primary.stderr.on('data', (chunk) => (complaints += chunk));
  const ended = once(primary, 'close').then(() => Promise.reject(new Error(complaints)));
  port = Number(await Promise.race([once(primary.stdout, 'data'), ended]));
}, installTimeoutMs);

afterAll(async () => {
  if (primary?.kill()) await once(primary, 'close');
});

/** Each request has a connection of its own, so that the workers take turns. */
async function ask(path) {
  const [response] = await once(get({ host: '127.0.0.1', port, path, agent: false }), 'response');
  return { status: response.statusCode, body: await text(response) };
}

const askAtOnce = (length, path) => Promise.all(Array.from({ length }, () => ask(path)));

test('four workers admit exactly the limit together, and the package finds no fault with the store', async () => {
  const answers = await askAtOnce(120, '/limited');
  const admitted = answers.filter(({ status }) => status === 200);
  expect(admitted).toHaveLength(50);
  expect(answers.filter(({ status }) => status === 429)).toHaveLength(70);
  expect(new Set(admitted.map(({ body }) => body)).size).toBeGreaterThan(1);
  expect(complaints).not.toContain('ERR_ERL');
});

test('a client that keeps asking is admitted in the next window, and old windows leave no keys', async () => {
  await until(async () => (await ask('/brief')).status === 429);
  await until(async () => (await ask('/brief')).status === 200);
  await until(async () => (await ask('/values/brief')).body === '[]');
});

test('refunds bring a count back to zero, and one after the end of its window leaves a zero that expires', async () => {
  await askAtOnce(20, '/refunded');
  await until(async () => (await ask('/values/refunded')).body === '["0"]');
  expect(JSON.parse((await ask('/late-refund')).body)).toEqual([{ value: '0', expires: true }]);
});

test('requests with one idempotency key do the work once, and a retry gets its answer', async () => {
  await askAtOnce(20, '/order');
  expect(JSON.parse((await ask('/order')).body)).toEqual({ state: 'done', answer: 1 });
  expect((await ask('/values/orders')).body).toBe('["1"]');
});
