// The commands run as processes, with TMPDIR on a small file system of its own.
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { cpSync, mkdirSync, readdirSync, statfsSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { openKv, type Kv } from '@synod/kv';
import { temporaryDirectory } from '../../../../packages/kernel/test/temporary-directory.js';
import { MountedDisk } from '../../../../packages/storage/test/mounted-disk.js';

const MiB = 1 << 20;
const synod = fileURLToPath(new URL('../../bin/synod.js', import.meta.url));
const smallDisk = () => MountedDisk.small(64 << 10);
const refusal = MountedDisk.refusal(smallDisk);

(refusal === undefined ? describe : describe.skip)('with a small TMPDIR (needs the right to mount)', () => {
  let folder: string;
  let disk: MountedDisk;
  let server: Kv;
  let ports: Record<string, string>;
  /** The files of the stopped store. Most of them are its journal, which an open writes once more. */
  let storeBytes: number;

  async function fill(kv: Kv): Promise<void> {
    for (let i = 0; i < 8; i++) await kv.put(`key/${i}`, randomBytes(192 << 10).toString('base64'));
  }

  beforeAll(async () => {
    folder = temporaryDirectory();
    const stopped = await openKv({ dataDirectory: join(folder, 'data') });
    await fill(stopped);
    await stopped.close();
    const store = join(folder, 'data', 'store');
    storeBytes = readdirSync(store).reduce((sum, name) => sum + statSync(join(store, name)).size, 0);
    const [address, client] = (await freeAddresses(2)) as [string, string];
    ports = { peer: address, client };
    const servers = [{ id: 'S1', address }];
    writeFileSync(join(folder, 'cluster.yaml'), JSON.stringify({ cluster: 'room', servers }));
    server = await openKv({ cluster: 'room', servers, id: 'S1', client, dataDirectory: join(folder, 'running') });
    await fill(server);
  });
  afterAll(() => server.close());
  beforeEach(() => {
    disk = smallDisk();
  });
  afterEach(() => disk.remove());

  /** Puts a data directory on the disk, and returns its path. */
  function dataOnDisk(...names: string[]): string {
    const data = join(disk.path, ...names);
    cpSync(join(folder, 'data'), data, { recursive: true });
    return data;
  }

  /** Runs a command with so much room, and checks that it leaves nothing behind. */
  async function runWith(freeBytes: number, args: readonly string[]) {
    const { bavail, bsize } = statfsSync(disk.path);
    writeFileSync(join(disk.path, 'ballast'), Buffer.alloc(bavail * bsize - Math.ceil(freeBytes)));
    const before = readdirSync(disk.path);
    const options = { env: { ...process.env, TMPDIR: disk.path }, maxBuffer: 64 * MiB };
    const ended = await new Promise<{ code: unknown; stderr: string }>((resolve) => {
      execFile(process.execPath, [synod, ...args], options, (error, _, stderr) => {
        resolve({ code: error?.code ?? 0, stderr });
      });
    });
    expect(readdirSync(disk.path)).toEqual(before);
    return ended;
  }

  const forReserve = { code: 2, stderr: expect.stringMatching(/is reserved for a store\. .* set TMPDIR/) };
  const forFullDisk = { code: 2, stderr: expect.stringMatching(/no room for a temporary copy in \S+\. .* set TMPDIR/) };
  const toPipe = (port: string) => ['backup', '--connect', ports[port]!, '--out', '/dev/stdout'];

  test.each(['backup', 'verify', 'recover'])('%s leaves the reserve to the store that it reads', async (command) => {
    const data = dataOnDisk('further', 'down');
    const out = join(folder, 'out');
    const args = {
      backup: ['--data', data, '--out', out],
      verify: [data],
      recover: [data, '--config', join(folder, 'cluster.yaml'), '--out', out, '--yes'],
    };
    expect(await runWith(1.9 * storeBytes, [command, ...args[command as 'backup']])).toEqual(forReserve);
  });

  test('what the open of a copy writes counts too', async () => {
    expect(await runWith(2 * storeBytes + MiB, ['verify', dataOnDisk('data')])).toEqual(forReserve);
  });

  test('a copy beside its store succeeds if half of the free space holds it', async () => {
    expect(await runWith(2 * (storeBytes + 5 * MiB), ['verify', dataOnDisk('data')])).toMatchObject({ code: 0 });
  });

  test('a copy may fill a disk that holds no store', async () => {
    expect(await runWith(storeBytes + 5 * MiB, ['verify', join(folder, 'data')])).toMatchObject({ code: 0 });
  });

  test.each([
    ['the copy', 0.5],
    ['its open', 1.1],
  ])('a disk that is too small for %s is named as TMPDIR', async (_, share) => {
    expect(await runWith(share * storeBytes, ['verify', join(folder, 'data')])).toEqual(forFullDisk);
  });

  describe.each(['peer', 'client'])('a backup of 2 MiB from the %s port to a pipe', (port) => {
    test('leaves the reserve to a data directory in TMPDIR', async () => {
      dataOnDisk('data');
      expect(await runWith(3 * MiB, toPipe(port))).toEqual(forReserve);
    });

    test('needs no reserve elsewhere', async () => {
      expect(await runWith(3 * MiB, toPipe(port))).toMatchObject({ code: 0 });
    });

    test('names a full TMPDIR', async () => {
      expect(await runWith(MiB, toPipe(port))).toEqual(forFullDisk);
    });
  });

  test('an ordinary output file may take the reserve', async () => {
    const args = ['backup', '--connect', ports['client']!, '--out', join(dataOnDisk('data'), 'night.backup')];
    expect(await runWith(3 * MiB, args)).toMatchObject({ code: 0 });
  });

  test("a refusal names the copies of other commands, but neither its own folders nor a cluster's", async () => {
    const killed = join(disk.path, 'synod-KILLED');
    mkdirSync(join(killed, 'synod-inspection-abcdef'), { recursive: true });
    mkdirSync(join(disk.path, 'synod-SERVES', 'S1'), { recursive: true });
    const { stderr } = await runWith(MiB, ['backup', '--data', dataOnDisk('data'), '--out', '/dev/stdout']);
    expect(stderr.trimEnd().split('you may delete these earlier copies: ')[1]).toBe(killed);
  });
});
