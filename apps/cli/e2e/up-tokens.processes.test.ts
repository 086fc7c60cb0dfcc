import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { Newcomer } from '../test/newcomer.js';
import { Workbench, type Synod } from '../test/workbench.js';

const schemeFile = 'data/tokens/tokens.yaml';

let bench: Workbench;
beforeEach(async () => {
  bench = await Workbench.make();
});
afterEach(() => bench.close());

async function up(...flags: string[]): Promise<Synod> {
  const synod = bench.start('up', '--data', 'data', ...flags);
  await synod.shows('CrashServer <server>');
  return synod;
}

async function quit(synod: Synod): Promise<void> {
  synod.type('quit');
  expect(await synod.exit).toMatchObject({ code: 0 });
  expect(bench.servers()).toEqual([]);
}

test('the Next line leads from a round of Paxos through the repair of a copy to a silence', async () => {
  const person = new Newcomer(bench.open('up', '--tokens'));
  await person.sees('bank ● 5 of 5 up', 'tokens ● 3 of 3 up', 'never written', '5 Enter');
  person.press('5\r', '5 Enter');
  for (const [seen, command] of [
    ['a round of Paxos', 'WriteToken 101 abc 0 10 100'],
    [/tag 1, writer +tag 1 +tag 1 /, 'CrashServer T3'],
    ['T3 ✗ down', 'WriteToken 101 xyz 0 10 100'],
    ['has missed that write', 'RestartServer T3'],
    ['tag 1, behind', 'ReadToken 101 T3'],
    [/tag 2, writer +tag 2 +tag 2 /, 'Silence T3'],
    ['T3 ◐ silent', 'ReadToken 101 T1'],
    ['final x=28', 'Unsilence T3'],
  ] as const) {
    await person.sees(seen, `type ${command}`, '✓ done');
    person.press(`${command}\r`, command);
  }
  await person.sees('What does a write do without a majority?', 'type CrashServer T3');
});

test('tokens join a directory that has only a bank, and keep their values when their ports are taken', async () => {
  const bank = await up('--servers', '2');
  await bank.ask('Transfer S1 S2 7');
  expect(bench.servers()).toHaveLength(2);
  await quit(bank);

  const first = await up('--tokens');
  expect(await first.ask('PrintBalance S1')).toContain('93');
  await first.ask('WriteToken 101 abc 0 10 100');
  await quit(first);

  const [, port] = /T1 127\.0\.0\.1:(\d+)/.exec(first.stdout)!;
  const squatter = createServer((socket) => socket.destroy()).listen(Number(port), '127.0.0.1');
  await once(squatter, 'listening');
  try {
    const second = await up('--tokens');
    expect(await second.ask('ReadToken 101')).toContain('final x=70');
    expect(await second.ask('WriteToken 101 xyz 0 10 100')).toContain('"xyz"');
    await quit(second);
  } finally {
    squatter.close();
  }
});

test('a second start on a directory in use fails, and leaves the files of the first as they are', async () => {
  await up('--tokens', '--servers', '1');
  const files = () => ['cluster.yaml', 'tokens.yaml'].map((name) => bench.read(`data/tokens/${name}`));
  const before = files();
  expect((await bench.run('up', '--tokens', '--data', 'data')).code).not.toBe(0);
  expect(files()).toEqual(before);
  expect(bench.servers()).toHaveLength(4);
});

test('the bank runs although a token server cannot start, and the reason is printed', async () => {
  await mkdir(join(bench.folder, 'data/tokens'), { recursive: true });
  await bench.write('data/tokens/T2', 'a file in place of the folder');
  const synod = await up('--tokens', '--servers', '2');
  expect(synod.stdout).toMatch(/The bank runs without the token servers: .*T2/);
  expect(await synod.ask('Transfer S1 S2 7')).toContain('local');
  expect(await synod.ask('ReadToken 101')).toContain('have failed to start');
  await quit(synod);
});

test.each([
  [['--config'], (address: string) => ({ cluster: 'own', servers: [{ id: 'T1', address }] })],
  [['--no-ledger', '--registers'], (address: string) => [{ token: 7, writer: address, readers: [] }]],
])('--tokens yields to %j', async (flags, fileWith) => {
  const [address] = await freeAddresses(1);
  await bench.write('own.yaml', JSON.stringify(fileWith(address!)));
  await up('--tokens', ...flags, 'own.yaml');
  expect(bench.servers()).toHaveLength(1);
  expect(existsSync(join(bench.folder, 'data/tokens'))).toBe(false);
});

test('CreateToken appends to the scheme and spreads the writers, also after a resume on other ports', async () => {
  const first = await up('--tokens', '--no-ledger');
  const commented = `# mine\n${bench.read(schemeFile)}# no line end`;
  await bench.write(schemeFile, commented);
  expect(await first.ask('ReadToken 102')).toBe('unknown token "102": the scheme has 101. CreateToken 102 adds it');
  expect(await first.ask('CreateToken 102')).toContain('T2 writes it');
  expect(await first.ask('WriteToken 102 two 0 10 100')).toContain('tag 1@T2');
  expect(bench.read(schemeFile).startsWith(commented)).toBe(true);
  await quit(first);

  const [, port] = /T1 127\.0\.0\.1:(\d+)/.exec(first.stdout)!;
  const squatter = createServer((socket) => socket.destroy()).listen(Number(port), '127.0.0.1');
  await once(squatter, 'listening');
  try {
    const second = await up('--tokens', '--no-ledger');
    expect(await second.ask('ReadToken 102 T1')).toContain('"two"');
    expect(await second.ask('CreateToken "a: b"')).toContain('T3 writes it');
    expect(await second.ask('WriteToken "a: b" three 0 10 100')).toContain('tag 1@T3');
    await quit(second);
  } finally {
    squatter.close();
  }
});

test('CreateToken changes nothing while a server is away or the scheme is edited, and finishes its own entry', async () => {
  const synod = await up('--tokens', '--no-ledger');
  const original = bench.read(schemeFile);
  for (const [fault, repair] of [
    ['CrashServer T3', 'RestartServer T3'],
    ['Disconnect T2', 'Connect T2'],
    ['Silence T1', 'Unsilence T1'],
  ] as const) {
    await synod.ask(fault);
    expect(await synod.ask('CreateToken 102')).toContain(repair);
    await synod.ask(repair);
  }
  expect(await synod.ask('CreateToken ""')).toMatch(/^CreateToken: /);
  expect(bench.read(schemeFile)).toBe(original);

  const edited = original + original.replace('101', '103');
  await bench.write(schemeFile, edited);
  expect(await synod.ask('CreateToken 102')).toMatch(/`synod cluster apply \S+cluster\.yaml --connect 127\.\S+` first/);
  const [address] = /127\.0\.0\.1:\d+/.exec(original)!;
  const bare = await bench.run('cluster', 'apply', schemeFile, '--connect', address, '--timeout', '3');
  expect(bare).toMatchObject({ stdout: '', stderr: expect.stringMatching(/named server T\d.*cluster\.yaml/) });
  expect(await synod.ask('CreateToken 103')).toContain('T1 writes it');
  expect(bench.read(schemeFile)).toBe(edited);
});

test("for a user's own scheme, CreateToken gives the command that applies it", async () => {
  const [address] = await freeAddresses(1);
  await bench.write('own.yaml', JSON.stringify([{ token: 7, writer: address, readers: [] }]));
  const synod = await up('--no-ledger', '--registers', 'own.yaml');
  expect(await synod.ask('CreateToken 8')).toContain(`/own.yaml --connect ${address}\``);
});
