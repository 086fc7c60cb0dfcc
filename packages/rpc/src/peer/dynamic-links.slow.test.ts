import { EventEmitter, once } from 'node:events';
import { afterEach, describe, expect, test } from '@jest/globals';
import { TestEndpoint, until } from '@synod/kernel/testing';
import { GrpcHost } from '../host/grpc-host.js';
import type { LinkEvent } from './link-event.js';
import { PeerLinks, type PeerLinksOptions } from './peer-links.js';
import { HandMadePeer } from './testing/hand-made-peer.js';
import { textCodec } from './testing/peer-network.js';

const nowhere = '127.0.0.1:1';
const hosts: GrpcHost[] = [];
afterEach(async () => {
  for (const host of hosts.splice(0)) await host.close(0);
});

interface NodeOptions extends Partial<PeerLinksOptions<string>> {
  readonly disk?: string;
  readonly since?: number;
  readonly advertised?: string;
}

async function start(self: string, peers: Record<string, string> = {}, options: NodeOptions = {}) {
  const { disk = `disk of ${self}`, since = 0, advertised, ...rest } = options;
  const emitter = new EventEmitter();
  const events: LinkEvent[] = [];
  const links = new PeerLinks<string>({
    ...{ self, cluster: 'test', fingerprint: 'same', peers: new Map(), codec: textCodec },
    dynamic: { address: (): string => advertised ?? host.address },
    report: (event) => void emitter.emit('event', events.push(event)),
    replaced: (reason) => void emitter.emit('replaced', reason),
    ...rest,
  });
  const replaced = once(emitter, 'replaced').then(([reason]) => reason as string);
  const host = await GrpcHost.listen({ address: '127.0.0.1:0', services: [links.service] });
  hosts.push(host);
  const list = (servers: Record<string, string>) =>
    links.setPeers(new Map(Object.entries(servers).map(([id, address]) => [id, [address]])));
  links.setDisk({ identity: disk, since, waits: false });
  if (Object.keys(peers).length > 0) list(peers);
  const endpoint = new TestEndpoint(self, links);
  const reported = async (kind: LinkEvent['kind']) => {
    while (!events.some((event) => event.kind === kind)) await once(emitter, 'event');
    return events.find((event) => event.kind === kind)!.message;
  };
  const stop = () => hosts.splice(hosts.indexOf(host), 1)[0]!.close(0);
  return { address: host.address, links, endpoint, list, events, reported, replaced, stop };
}

describe('a guest', () => {
  test('is dialled back, exchanges messages, is never missing, and is forgotten when it leaves', async () => {
    const S1 = await start('S1');
    const S2 = await start('S2', { S1: S1.address });
    await Promise.all([S1.endpoint.linkedTo(['S2']), S2.endpoint.linkedTo(['S1'])]);
    S1.endpoint.send([{ to: 'S2', message: 'welcome' }]);
    expect(await S2.endpoint.receivedFrom('S1', 1)).toEqual(['welcome']);
    S2.links.setLinks([]);
    await S1.endpoint.linkedTo([]);
    expect(S1.links.missing).toEqual([]);
    await S2.stop();
    await until(() => S1.links.allowed.length === 0);
  });

  test('that cannot be dialled back is sent the reason', async () => {
    const S1 = await start('S1', {}, { limits: { handshakeMs: 300 } });
    const S2 = await start('S2', { S1: S1.address }, { advertised: nowhere });
    expect(await S2.reported('link-refused')).toContain(`S1 cannot reach S2 at ${nowhere}`);
    expect([S1.events, S1.links.missing]).toEqual([[], []]);
  });

  test('that is no longer admitted is dismissed, and cannot come back', async () => {
    let isAdmitted = true;
    const dynamic = { address: (): string => S1.address, admits: () => isAdmitted };
    const S1 = await start('S1', {}, { dynamic, limits: { handshakeMs: 500 } });
    const S2 = await start('S2', { S1: S1.address });
    await S1.endpoint.linkedTo(['S2']);
    isAdmitted = false;
    S1.list({});
    await S1.endpoint.linkedTo([]);
    const isRefused = () => S2.events.some(({ message }) => message.includes("S1 knows no node 'S2'"));
    await until(isRefused);
  });

  test('beyond the limit waits for a free place', async () => {
    const S1 = await start('S1', {}, { limits: { guests: 1 } });
    const S2 = await start('S2', { S1: S1.address });
    await S1.endpoint.linkedTo(['S2']);
    const S3 = await start('S3', { S1: S1.address });
    expect(await S3.reported('link-unreachable')).toContain('too many links to non-members (limit 1)');
    S1.list({ S2: S2.address });
    await S1.endpoint.linkedTo(['S2', 'S3']);
  });

  test.each<[string, NodeOptions, NodeOptions]>([
    ['where peers are fixed', { dynamic: undefined }, {}],
    ['without an address', {}, { advertised: '' }],
    ['whose address is not host:port', {}, { advertised: 'somewhere' }],
  ])('%s is refused', async (_, host, guest) => {
    const S1 = await start('S1', {}, host);
    const S2 = await start('S2', { S1: S1.address }, guest);
    expect(await S2.reported('link-refused')).toContain("S1 knows no node 'S2'");
  });
});

test('a removed peer stays linked while it is connected, and is not dialled afterwards', async () => {
  const S2 = await start('S2');
  const S1 = await start('S1', { S2: S2.address, S3: nowhere });
  await S1.endpoint.linkedTo(['S2']);
  S1.list({});
  expect(S1.links.allowed).toEqual(['S2']);
  S1.endpoint.send([{ to: 'S2', message: 'removed' }]);
  expect(await S2.endpoint.receivedFrom('S1', 1)).toEqual(['removed']);
  await S2.stop();
  await until(() => S1.links.allowed.length === 0);
  expect(S1.endpoint.linkEvents).toEqual(['S2 up', 'S2 down']);
});

test('a peer that is not where it is dialled is found at the address in its hello', async () => {
  const other = await start('S9');
  const S1 = await start('S1', { S2: nowhere, S3: other.address });
  const S2 = await start('S2', { S1: S1.address });
  const S3 = await start('S3', { S1: S1.address }, { since: 4 });
  await S1.endpoint.linkedTo(['S2', 'S3']);
  expect([S1.links.addressOf('S2'), S1.links.addressOf('S3')]).toEqual([S2.address, S3.address]);
});

test('the addresses of a peer are dialled in turn', async () => {
  const [S1, S2] = [await start('S1'), await start('S2')];
  S1.links.setPeers(new Map([['S2', [nowhere, S2.address]]]));
  await S1.endpoint.linkedTo(['S2']);
});

describe('a second process under the name of a running peer', () => {
  test.each([
    ['a founder', 0, 0, 'a'],
    ['a server that joined', 5, 5, 'a'],
    ['a server that was linked before it joined', 0, 5, 'a'],
    ['a server that joined, on a new disk', 5, 0, 'b'],
  ])('is refused: %s', async (_, since, sinceOfSecond, disk) => {
    const S1 = await start('S1');
    const S2 = await start('S2', { S1: S1.address }, { since, disk: 'a' });
    S1.list({ S2: S2.address });
    await S1.endpoint.linkedTo(['S2']);
    const second = await start('S2', { S1: S1.address }, { since: sinceOfSecond, disk });
    expect(await second.replaced).toContain(`S2 is already running at ${S2.address}`);
    expect(S1.endpoint.linkEvents).toEqual(['S2 up']);
  });

  test('is not refused on account of a process that answers but has not greeted', async () => {
    const former = await HandMadePeer.listen();
    const S1 = await start('S1', { S2: former.address });
    (await former.next()).welcome(0n);
    await S1.links.tried();
    const S2 = await start('S2', { S1: S1.address });
    await S2.links.tried();
    former.close();
    await S1.endpoint.linkedTo(['S2']);
    expect(S2.events.filter(({ kind }) => kind === 'link-refused')).toEqual([]);
  });

  test('takes over if it got the name later, and the first is refused', async () => {
    const S1 = await start('S1');
    const first = await start('S2', { S1: S1.address }, { since: 5, disk: 'a' });
    S1.list({ S2: first.address });
    await S1.endpoint.linkedTo(['S2']);
    const second = await start('S2', { S1: S1.address }, { since: 9, disk: 'b' });
    expect(await first.replaced).toContain(`S2 is already running at ${second.address}`);
    await second.endpoint.linkedTo(['S1']);
  });
});

describe('a replacement', () => {
  test('shuts out the former disk until it is forgotten', async () => {
    const S1 = await start('S1', { S2: nowhere });
    const former = await start('S2', { S1: S1.address }, { disk: 'a' });
    await S1.endpoint.linkedTo(['S2']);
    S1.links.setMember('S2', { address: nowhere, disk: 'b', since: 3 });
    expect(await former.replaced).toContain('S2 was replaced by disk b');
    await former.stop();
    S1.links.forgetMember('S2');
    await start('S2', { S1: S1.address }, { disk: 'c' });
    await S1.endpoint.linkedTo(['S2']);
    expect(S1.links.diskOf('S2')).toBe('c');
  });

  test('from long ago, when replayed, does not end a later disk', async () => {
    const S1 = await start('S1', { S2: nowhere });
    const S2 = await start('S2', { S1: S1.address }, { disk: 'c' });
    await S1.endpoint.linkedTo(['S2']);
    S2.links.setDisk({ identity: 'c', since: 9, waits: false });
    S1.links.setMember('S2', { address: nowhere, disk: 'b', since: 3 });
    await S1.endpoint.linkedTo([]);
    await S1.endpoint.linkedTo(['S2']);
    expect(S2.events.filter(({ kind }) => kind === 'link-refused')).toEqual([]);
  });
});

test('later peers are linked unless the operator has named the only ones', async () => {
  const S1 = await start('S1', { S2: nowhere });
  S1.links.switchLinks(['S2'], false);
  S1.list({ S2: nowhere, S3: nowhere });
  expect(S1.links.allowed).toEqual(['S3']);
  S1.links.setLinks(['S2']);
  S1.list({ S2: nowhere, S3: nowhere, S4: nowhere });
  expect(S1.links.allowed).toEqual(['S2']);
  S1.links.setLinks('all');
  await start('S5', { S1: S1.address });
  await S1.endpoint.linkedTo(['S5']);
});

test('the application words the refusal of another fingerprint', async () => {
  const S1 = await start('S1', {}, { explainFingerprint: (theirs, peer) => `${peer} runs ${theirs}` });
  const S2 = await start('S2', { S1: S1.address }, { fingerprint: 'v2' });
  expect(await S2.reported('link-refused')).toBe('S1 refuses this node: S2 runs v2');
});

test('the application hears of a peer with another fingerprint, but not of one from another cluster', async () => {
  let calls = 0;
  const S1 = await start('S1', {}, { onOtherFingerprint: () => void calls++ });
  const S2 = await start('S2', { S1: S1.address }, { cluster: 'another', fingerprint: 'v2' });
  await S2.reported('link-refused');
  expect(calls).toBe(0);
  const S3 = await start('S3', { S1: S1.address }, { fingerprint: 'v2' });
  await S3.reported('link-refused');
  expect(calls).toBeGreaterThan(0);
});
