import { spawn } from 'node:child_process';
import { EventEmitter, on, once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { afterEach, describe, expect, test } from '@jest/globals';
import { openKv } from '@synod/kv';
import { places } from '../test/places.js';

const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

/** Runs an example once for each of the options. `next` resolves to the next line that any of them prints. */
function run(example: string, options: readonly object[]) {
  const file = fileURLToPath(new URL(`../../../examples/kv/${example}.mjs`, import.meta.url));
  const output = new EventEmitter();
  const lines = on(output, 'line');
  const ends = options.map((each) => {
    const env = { ...process.env, KV: JSON.stringify(each) };
    const child = spawn(process.execPath, [file], { env, stdio: ['ignore', 'pipe', 'inherit'] });
    const ended = once(child, 'close').then(([code]) => code as number | null);
    const kill = () => {
      child.kill('SIGKILL');
      return ended;
    };
    cleanups.push(kill);
    createInterface(child.stdout).on('line', (text) => output.emit('line', { text, kill }));
    void ended.then((code) => {
      if (code) output.emit('line', { text: `exit code ${code}`, kill });
    });
    return ended;
  });
  const next = async () => ((await lines.next()).value as [{ text: string; kill: () => Promise<unknown> }])[0];
  return { next, ends };
}

const tokenIn = ({ text }: { text: string }) => Number(/with the token (\d+)$/.exec(text)![1]);

for (const { name, start, isAvailable } of places) {
  (isAvailable ? describe : describe.skip)(name, () => {
    const open = async (instances: number) => {
      const place = await start(instances);
      cleanups.push(() => place.close());
      return place;
    };

    test('the cron job moves to another instance, with a higher token, when its leader is killed', async () => {
      const { options, endpoints } = await open(3);
      const { next } = run('cron', options);
      // A new cluster survives the loss of a server only after all have joined it.
      for (const endpoint of endpoints) {
        const kv = await openKv({ endpoints: endpoint, timeoutMs: 60_000 });
        await kv.lock('joined', () => {}).finally(() => kv.close());
      }
      const first = await next();
      await first.kill();
      let second = await next();
      while (second.kill === first.kill) second = await next();
      expect(tokenIn(second)).toBeGreaterThan(tokenIn(first));
    });

    test('the fenced write counts on from the last run, and the program exits by itself', async () => {
      const { options } = await open(1);
      const tokens = [];
      for (const number of [1, 2]) {
        const { next, ends } = run('fenced-write', options);
        const line = await next();
        expect(line.text).toMatch(`invoice ${number},`);
        expect(await ends[0]).toBe(0);
        tokens.push(tokenIn(line));
      }
      expect(tokens[1]).toBeGreaterThan(tokens[0]!);
    });

    test('the live configuration follows a transaction of another program in one step', async () => {
      const { options, endpoints } = await open(1);
      const { next } = run('live-config', options);
      expect((await next()).text).toBe('{"config/greeting":"hello"}');
      const kv = await openKv({ endpoints, timeoutMs: 60_000 });
      cleanups.push(() => kv.close());
      await kv.transaction({ then: [{ delete: 'config/greeting' }, { put: 'config/colour', value: 'red' }] });
      expect((await next()).text).toBe('{"config/colour":"red"}');
    });
  });
}
