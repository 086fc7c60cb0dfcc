import * as fs from 'node:fs/promises';
import { afterEach, expect, jest, test } from '@jest/globals';

let type: bigint | Error;
const mountinfo = String.raw`21 1 0:20 / / rw - overlay overlay rw
30 21 0:31 / /mnt/far\040away rw shared:1 - fuse.sshfs me@host:/ rw
31 30 0:32 / /mnt/far\040away/secret rw - fuse.gocryptfs /secret rw
32 21 0:33 / /mnt/vm rw - fuse.mergerfs pool rw
33 32 0:34 / /mnt/vm rw - virtiofs share rw
34 21 0:35 / /mnt/azure rw - fuse blobfuse2 rw
35 21 0:36 / /mnt/plain rw - fuse /dev/fuse rw
`;
jest.unstable_mockModule('node:fs/promises', () => ({
  ...fs,
  statfs: async () => (type instanceof Error ? Promise.reject(type) : { type }),
  realpath: async (path: string) => path,
  readFile: async (path: string, encoding: 'latin1' | null = null) =>
    path === '/proc/self/mountinfo' ? mountinfo : fs.readFile(path, encoding),
}));
const { sharedMountOf, warnOfSharedMount } = await import('./shared-mount.js');
const { TemporaryStore } = await import('../test/temporary-store.js');

afterEach(() => void jest.restoreAllMocks());

const onLinux = process.platform === 'linux' ? test : test.skip; // other systems have other numbers
const fuse = 0x65735546n;

onLinux.each<[string, bigint | Error, string | undefined]>([
  ['/nfs', 0x6969n, 'NFS'],
  ['/cifs', 0xff534d42n, 'SMB'],
  ['/smb2 on 32 bits', BigInt.asIntN(32, 0xfe534d42n), 'SMB'],
  ['/ceph', 0xc36400n, 'Ceph'],
  ['/9p', 0x1021997n, '9p'],
  ['/virtualbox', 0x786f4256n, 'vboxsf'],
  ['/uml', 0xc0ffeen, 'hostfs'],
  ['/mnt/far away/data', fuse, 'sshfs'],
  ['/mnt/vm', fuse, 'virtiofs'],
  ['/mnt/far away/secret/data', fuse, undefined],
  ['/docker', 0x6a656a63n, 'a bind mount of Docker Desktop'],
  ['/mnt/azure', fuse, 'blobfuse2'],
  ['/mnt/plain', fuse, undefined],
  ['/mnt/vm2', fuse, undefined],
  ['/ext4', 0xef53n, undefined],
  ['/overlayfs', 0x794c7630n, undefined],
  ['/unknown', 0x12345n, undefined],
  ['/failing', new Error('ENOSYS'), undefined],
])('a mount counts as shared only if its type is known to be: %s', async (path, found, name) => {
  type = found;
  expect(await sharedMountOf(path)).toBe(name);
});

onLinux('a store on NFS opens, and warns only the first time', async () => {
  type = 0x6969n;
  const warn = jest.spyOn(process, 'emitWarning').mockImplementation(() => {});
  const place = new TemporaryStore();
  try {
    await place.open();
    expect(warn.mock.calls).toEqual([[expect.stringContaining('is on NFS'), { code: 'SYNOD_SHARED_MOUNT' }]]);
    await warnOfSharedMount(await place.directory());
    expect(warn).toHaveBeenCalledTimes(1);
  } finally {
    await place.remove();
  }
});
