import { expect, test } from '@jest/globals';
import { Members } from './members.js';
import { EventLog } from './observation/event-log.js';

const list = (servers: Record<string, string>) =>
  Object.entries(servers).map(([id, address]) => ({ id, address, admin: undefined }));

function membersOf(configured: Record<string, string>, listen?: string) {
  const members = new Members(
    { id: 'S1', cluster: { id: 'c', servers: list(configured) }, listen },
    new EventLog('S1'),
  );
  const seen = { peers: {} as Record<string, readonly string[]>, forgotten: [] as string[] };
  members.linkedBy({
    setDisk() {},
    setMember() {},
    setPeers: (peers) => void (seen.peers = Object.fromEntries(peers)),
    forgetMember: (peer) => void seen.forgotten.push(peer),
  });
  return { members, seen };
}

test('a configured address comes first, until the server is replaced or removed', () => {
  const { members, seen } = membersOf({ S1: 'a:1', S2: 'configured:2' });
  members.setPeers(list({ S1: 'a:1', S2: 'listed:2' }));
  expect(seen.peers['S2']).toEqual(['configured:2', 'listed:2']);
  members.setPeers(list({ S1: 'a:1', S2: 'replaced:2' }));
  members.setMember('S2', { address: 'replaced:2', disk: 'b', since: 3 });
  expect(seen.peers['S2']).toEqual(['replaced:2']);
  members.setPeers(list({ S1: 'a:1' }));
  expect([Object.keys(seen.peers), seen.forgotten]).toEqual([['S1'], ['S2']]);
  members.setPeers(list({ S1: 'a:1', S2: 'again:2' }));
  expect(members.addresses).toEqual([
    { id: 'S1', address: 'a:1' },
    { id: 'S2', address: 'again:2' },
  ]);
});

test('a server whose replacement is forgotten is no longer expected at the address of that replacement', () => {
  const { members, seen } = membersOf({ S1: 'a:1' });
  members.setPeers(list({ S1: 'a:1', S2: 'replaced:2' }));
  members.setMember('S2', { address: 'replaced:2', disk: 'b', since: 3 });
  members.forgetMember('S2');
  members.setPeers(list({ S1: 'a:1', S2: 'joined:2' }));
  expect([seen.peers['S2'], seen.forgotten]).toEqual([['joined:2'], ['S2']]);
});

test('discovered peers outlast older memberships, until one lists this server', () => {
  const { members, seen } = membersOf({ S1: 'a:1' });
  members.discover('d:4', list({ S4: 'd:4', S5: 'e:5' }));
  members.setPeers(list({ S2: 'b:2' }));
  expect(Object.keys(seen.peers)).toEqual(['S2', 'S4', 'S5']);
  members.setPeers(list({ S1: 'a:1', S4: 'd:4' }));
  expect(Object.keys(seen.peers)).toEqual(['S1', 'S4']);
});

test.each([
  [undefined, 'mine', 'a:1'],
  ['0.0.0.0:9', 'mine', 'moved:9'],
  ['0.0.0.0:9', 'earlier', 'a:1'],
])('with listen %s and a replacement by the disk "%s", a server advertises %s', (listen, disk, address) => {
  const { members } = membersOf({ S1: 'a:1' }, listen);
  members.setDisk({ identity: 'mine', since: 3, waits: false });
  members.setMember('S1', { address: 'moved:9', disk, since: 3 });
  expect(members.ownAddress).toBe(address);
});
