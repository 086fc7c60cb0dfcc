import { readFileSync } from 'node:fs';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { Workbench } from '../test/workbench.js';

const readme = readFileSync(new URL('../../../packages/cluster/README.md', import.meta.url), 'utf8');

let bench: Workbench;
beforeEach(async () => {
  bench = await Workbench.make();
});
afterEach(() => bench.close());

test('the files that the README of @synod/cluster shows run together as printed, but for the ports', async () => {
  const named = [...new Set(readme.match(/127\.0\.0\.1:\d+/g))];
  const free = await freeAddresses(named.length);
  const text = readme.replace(/127\.0\.0\.1:\d+/g, (address) => free[named.indexOf(address)]!);
  const files = [...text.matchAll(/`(\w+\.yaml)`[^\n]*:\n\n```yaml\n(.*?)```/gs)];
  expect(files.map(([, name]) => name)).toEqual(['ledger.yaml', 'registers.yaml', 'tokens.yaml']);
  for (const [, name, content] of files) await bench.write(name!, content!);

  const synod = bench.start('up', '--config', 'ledger.yaml', '--registers', 'registers.yaml');
  await synod.shows('7. BalanceMap <server>\n');
  expect(bench.servers()).toHaveLength(6);
  expect(await synod.ask('PrintBalance alice')).toMatch(/alice +100 +S1$/);
  expect(await synod.ask('WriteToken 101 abc 1 5 25')).toMatch(/tag 1@R1$/);
  synod.end();
  expect(await synod.exit).toEqual({ code: 0, signal: null });
});
