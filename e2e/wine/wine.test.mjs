// The installed tarball on Windows builds of Node, under Wine. Wine is kinder than Windows about open files, and the
// taskkill of Wine 8 ends no descendants. So the tests of those rules run on Linux, with stand-ins.
import { once } from 'node:events';
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join, win32 } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { openKv } from '@synod/kv';
import { repository } from '../../tools/build/shipped.mjs';
import { exampleIn } from '../../tools/docs/example-on-free-ports.mjs';
import { condaWindowsNode, hasMicromamba } from '../support/conda.mjs';
import { installTimeoutMs, npmInstall, packRoot, scratch } from '../support/installed-package.mjs';
import { hasWine, Wine } from './windows.mjs';

/** @import { WindowsNode, WindowsProgram } from './windows.mjs' */

jest.setTimeout(5 * 60_000);

/** The project's folder in C:\. Its space and its accent are common in the names of users. */
const projectName = 'José Díaz';
const synodScript = win32.join('C:\\', projectName, 'node_modules/synod/bin/synod.js');
const tokenServerScript = win32.join('C:\\', projectName, 'node_modules/synod/bin/synod-register-server.js');

/** Shares the store in `data`, and prints what each increment returns, until its input ends. */
const countingWorker = `
  import { openKv } from 'synod/kv';
  const info = (_, { kind }) => kind === 'store-shared' && console.log('owner');
  const logger = { debug() {}, info, warn() {}, error: console.error };
  const kv = await openKv({ dataDirectory: 'data', shared: true, timeoutMs: 60_000, logger });
  process.stdin.resume();
  while (!process.stdin.readableEnded) {
    try {
      console.log(await kv.increment('count'));
    } catch (error) {
      console.log(error.definite ? 'failed: ' + error.message : 'unknown');
    }
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
  await kv.close();`;

/** Owns the shared store in `data` until its input ends. */
const idleWorker = `
  import { openKv } from 'synod/kv';
  const kv = await openKv({ dataDirectory: 'data', shared: true, timeoutMs: 60_000 });
  await kv.put('greeting', 'hello');
  console.log('open');
  process.stdin.resume().on('end', () => kv.close());`;

/** @type {Wine} */
let wine;
/** @type {WindowsNode} */
let node;
/** Each test's folder, below the project. */
let folder = '';
let folderCount = 0;

/** @type {(name: string, text: string) => void} */
const write = (name, text) => writeFileSync(join(wine.driveC, folder, name), text);
/** @type {(...args: string[]) => WindowsProgram} */
const start = (...args) => node.start(args, win32.join('C:\\', folder));

/**
 * Runs Node, expects it to succeed without a warning, and returns its output.
 *
 * @param {string[]} args
 */
async function run(...args) {
  const { code, stdout, stderr } = await start(...args).finish();
  expect({ args, code, stderr }).toEqual({ args, code: 0, stderr: '' });
  return stdout;
}

/** @type {(...args: string[]) => Promise<string>} */
const synod = (...args) => run(synodScript, ...args);

/**
 * Runs the text of a program, as `run` does.
 *
 * @param {string} text
 */
function runProgram(text) {
  write('program.mjs', text);
  return run('program.mjs');
}

/**
 * Opens a store that is not shared, and returns its value of `greeting`.
 *
 * @param {string} dataDirectory
 */
async function greetingIn(dataDirectory) {
  const printed = await runProgram(`
    import { openKv } from 'synod/kv';
    const kv = await openKv({ dataDirectory: '${dataDirectory}', timeoutMs: 60_000 });
    console.log((await kv.get('greeting')).value);
    await kv.close();`);
  return printed.trim();
}

/**
 * Waits for output of a program, and fails with its errors if it exits first.
 *
 * @param {WindowsProgram} program
 * @param {(stdout: string) => boolean} isAwaited
 */
async function untilPrinted(program, isAwaited) {
  let hasExited = false;
  void program.exit.then(() => (hasExited = true));
  await until(() => hasExited || isAwaited(program.stdout), String(isAwaited), { timeoutMs: 120_000 });
  if (!isAwaited(program.stdout)) throw new Error(`the program has exited: ${program.stderr}`);
}

// The suite is skipped where Wine cannot be had, or micromamba is missing, which fetches Node for Windows.
(hasWine && hasMicromamba ? describe : describe.skip)('under Wine', () => {
  beforeAll(async () => {
    const project = await npmInstall([packRoot()]);
    wine = new Wine(scratch);
    await wine.create();
    renameSync(project, join(wine.driveC, projectName));
  }, installTimeoutMs);
  afterAll(() => wine?.stop());

  // Not every mirror of conda-forge has a later Node for Windows.
  describe.each([22])('on Node %i', (major) => {
    beforeAll(async () => {
      node = await wine.startNode(condaWindowsNode(major));
    }, installTimeoutMs);
    afterAll(() => node?.close());
    beforeEach(() => {
      folderCount++;
      folder = join(projectName, `test-${folderCount}`);
      mkdirSync(join(wine.driveC, folder));
    });
    afterEach(() => node.killAll());

    test("the README's first program sends the invoices only once", async () => {
      const program = exampleIn(join(repository, 'README.md'));
      expect(await runProgram(program)).toBe('sending the invoices of 2027-01-04\n');
      expect(await runProgram(program)).toBe('another process has sent them\n');
    });

    test('synod run plays the bundled example', async () => {
      const printed = await synod('run');
      expect(printed).toContain('balances: S1 30, S2 70, S3 90, S4 130, S5 105');
      expect(printed).toContain('balances: S1 55, S2 55, S3 350, S4 20, S5 10');
    });

    test('the token commands write, read, drop and create a token on three servers', async () => {
      const [writer, ...readers] = await freeAddresses(3);
      write('tokens.yaml', JSON.stringify([{ token: 101, writer, readers }]));
      const servers = [writer, ...readers].map((address, i) =>
        start(tokenServerScript, '--listen', address, '--config', 'tokens.yaml', '--data', `data-${i}`),
      );
      for (const server of servers) await untilPrinted(server, (log) => log.includes('server-ready'));
      const scheme = ['--config', 'tokens.yaml', '--timeout', '60'];
      const token = ['--id', '101', ...scheme];

      await synod('token', 'write', '--name', 'abc', '--low', '0', '--mid', '10', '--high', '100', ...token);
      expect(await synod('token', 'read', ...token)).toContain('abc');
      expect(await synod('token', 'list', ...scheme)).toContain('101');
      await synod('token', 'drop', ...token);
      await synod('token', 'create', ...token);
      const emptyRead = await start(synodScript, 'token', 'read', ...token).finish();
      expect(emptyRead).toMatchObject({ code: 3, stderr: 'synod: token "101" was never written\n' });
    });

    test('a closed store can be backed up, restored, and deleted at once', async () => {
      await runProgram(`
        import { openKv } from 'synod/kv';
        const kv = await openKv({ dataDirectory: 'data', timeoutMs: 60_000 });
        await kv.put('greeting', 'hello');
        await kv.close();`);
      await synod('backup', '--data', 'data', '--out', 'monday.backup');
      await synod('restore', 'monday.backup', '--data', 'restored');
      expect(await greetingIn('restored')).toBe('hello');
      await runProgram(`
        import { rmSync } from 'node:fs';
        import { openKv } from 'synod/kv';
        const kv = await openKv({ dataDirectory: 'restored', timeoutMs: 60_000 });
        await kv.close();
        rmSync('restored', { recursive: true });`);
    });

    test('synod kv and synod backup reach a running shared store by its data directory', async () => {
      write('worker.mjs', idleWorker);
      const owner = start('worker.mjs');
      await untilPrinted(owner, (stdout) => stdout === 'open\n');
      const store = ['--data', 'data', '--timeout', '60'];

      expect(await synod('kv', 'get', 'greeting', ...store)).toBe('hello');
      await synod('kv', 'put', 'greeting', 'goodbye', ...store);
      const printName = ['cmd', '/c', 'echo', '%SYNOD_LOCK_NAME%'];
      expect(await synod('kv', 'lock', ...store, 'nightly', '--', ...printName)).toBe('nightly\r\n');
      await synod('backup', '--out', 'monday.backup', ...store);
      expect(await owner.finish()).toMatchObject({ code: 0, stderr: '' });

      await synod('restore', 'monday.backup', '--data', 'restored');
      expect(await greetingIn('restored')).toBe('goodbye');
    });

    test('workers lose and repeat no count while their owner is killed three times', async () => {
      const kills = 3;
      /** @type {(worker: WindowsProgram) => string[]} */
      const linesOf = (worker) => worker.stdout.split('\n').slice(0, -1);
      /** @type {(worker: WindowsProgram) => number[]} */
      const countsOf = (worker) => linesOf(worker).map(Number).filter(Number.isInteger);
      write('worker.mjs', countingWorker);
      const workers = Array.from({ length: kills + 2 }, () => start('worker.mjs'));
      const living = new Set(workers);
      const untilAllHaveCounted = async () => {
        for (const worker of living) {
          const before = countsOf(worker).length;
          await untilPrinted(worker, () => countsOf(worker).length >= before + 10);
        }
      };

      for (let kill = 0; kill < kills; kill++) {
        await untilAllHaveCounted();
        const owners = [...living].filter((worker) => linesOf(worker).includes('owner'));
        expect(owners).toHaveLength(1);
        living.delete(owners[0]);
        await owners[0].kill();
      }
      await untilAllHaveCounted();
      for (const worker of living) expect(await worker.finish()).toMatchObject({ code: 0, stderr: '' });

      const printed = await runProgram(`
        import { openKv } from 'synod/kv';
        const kv = await openKv({ dataDirectory: 'data', shared: true, timeoutMs: 60_000 });
        console.log(await kv.increment('count', 0));
        await kv.close();`);
      const total = Number(printed);
      const counts = workers.flatMap(countsOf);
      const lines = workers.flatMap(linesOf);
      expect(lines.filter((line) => line.startsWith('failed'))).toEqual([]);
      expect(new Set(counts).size).toBe(counts.length);
      expect(total).toBeGreaterThanOrEqual(Math.max(...counts));
      // Each killed worker may have made one increment that it could not print.
      const unknown = lines.filter((line) => line === 'unknown').length;
      expect(total).toBeLessThanOrEqual(counts.length + unknown + kills);
    });

    describe('kv lock', () => {
      /** @type {import('@synod/kv').Kv} */
      let kv;
      /** @type {import('node:net').Server} */
      let server;
      let address = '';
      beforeEach(async () => {
        [address] = await freeAddresses(1);
        kv = await openKv({ dataDirectory: join(scratch, `store-${folderCount}`), client: address });
        server = createServer().listen(0, '127.0.0.1');
        await once(server, 'listening');
      });
      afterEach(async () => {
        server.close();
        await kv.close();
      });

      /** @type {(...command: string[]) => WindowsProgram} */
      const startLocked = (...command) =>
        start(synodScript, 'kv', 'lock', '--connect', address, '--ttl', '30', 'nightly', '--', ...command);

      /** Runs a command whose child stays connected to this test for as long as it lives. */
      async function startLongCommand() {
        write('child.cjs', `require('net').connect(${server.address().port}, '127.0.0.1');`);
        write('command.cjs', "require('child_process').spawn(process.execPath, ['child.cjs']);");
        const holder = startLocked(`Z:${condaWindowsNode(major)}`, 'command.cjs');
        const [connection] = await once(server, 'connection');
        connection.on('error', () => {}); // a killed process may reset its connection
        const childEnded = new Promise((resolve) => connection.resume().once('close', resolve));
        return { holder, childEnded };
      }

      test('runs a .cmd file through cmd, and passes on its output and exit code', async () => {
        write('report.cmd', '@echo token %SYNOD_LOCK_TOKEN%\r\n@exit 7\r\n');
        const result = await startLocked('cmd', '/c', 'report').finish();
        expect(result).toEqual({ code: 7, stdout: expect.stringMatching(/^token \d+\r\n$/), stderr: '' });
      });

      test('exits with 127 if the command is not found', async () => {
        const result = await startLocked('no-such-program').finish();
        expect(result).toMatchObject({ code: 127, stderr: 'synod: cannot run no-such-program: command not found\n' });
      });

      test('ends the command and its child when the lock is lost', async () => {
        const { holder, childEnded } = await startLongCommand();
        for (const lease of await kv.leases()) await kv.revoke(lease);
        await childEnded;
        expect(await holder.exit).toBe(4);
      });

      test('ends the command and its child when synod is killed', async () => {
        const { holder, childEnded } = await startLongCommand();
        await holder.kill();
        await childEnded;
        expect(holder.stderr).toBe('');
      });
    });
  });
});
