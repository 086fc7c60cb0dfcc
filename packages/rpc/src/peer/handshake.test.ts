import { afterEach, expect, test } from '@jest/globals';
import type { Admission } from '@synod/kernel';
import { standingOf, TestEndpoint } from '@synod/kernel/testing';
import { Hello } from '../gen/synod/peer/v1/peer.js';
import { PeerNetwork } from './testing/peer-network.js';
import type { PeerLinksOptions } from './peer-links.js';
import { diskStateIn, helloTo, whyNot, type LinkIdentity } from './handshake.js';

const s1: LinkIdentity = { self: 'S1', cluster: 'bank', fingerprint: 'abc' };
const s2: LinkIdentity = { self: 'S2', cluster: 'bank', fingerprint: 'abc' };
const hello = helloTo('S1', s2, standingOf('S2'));

test('nodes of one cluster and configuration accept one another', () => {
  expect(whyNot(hello, s1)).toBeUndefined();
});

test('a hello has the version that release 0.1.0 demands, and the hello of that release is accepted', () => {
  expect(hello.version).toBe(6);
  expect(whyNot({ ...hello, version: 6, maxVersion: 0 }, s1)).toBeUndefined();
});

test.each([
  [8, 9, '8 to 9'],
  [5, 0, '5'],
])('a node with the link versions %d and %d is refused', (version, maxVersion, theirs) => {
  expect(whyNot({ ...hello, version, maxVersion }, { ...s1, versions: { min: 6, max: 7 } })).toBe(
    `no link version in common: S1 speaks 6 to 7, S2 speaks ${theirs}; upgrade the older server`,
  );
});

test('a hello says by which disk the sender knows its addressee, if the sender claims that', () => {
  const admission = { identity: 'b', by: ['S1', 'S3'] };
  const peerDisks = new Map(Object.entries({ S1: 'a', S3: 'c' }));
  const received = (claimed: Admission) => {
    const sent = helloTo('S1', s2, { ...standingOf('S2'), admission: claimed });
    return diskStateIn(Hello.decode(Hello.encode(sent).finish())).admission;
  };
  expect(received({ ...admission, peerDisks })).toEqual({ ...admission, peerDisks: new Map([['S1', 'a']]) });
  expect(received(admission)).toEqual(admission);
});

let network: PeerNetwork | undefined;
afterEach(() => network?.close());

/** Starts S1 and S2, where S1 differs; returns what S1 hears from S2. */
async function refusal(difference: (addressOfS2: string) => Partial<PeerLinksOptions<string>>): Promise<string> {
  network = await PeerNetwork.of(['S1', 'S2'], (node) => (node === 'S1' ? difference(network!.address('S2')) : {}));
  for (const node of ['S1', 'S2']) new TestEndpoint(node, await network.transport(node));
  const { message } = await network.reported('S1', 'link-refused');
  expect(network.links('S1').connected).toEqual([]);
  expect(network.links('S2').connected).toEqual([]);
  return message;
}

test('a node of another cluster is refused', async () => {
  expect(await refusal(() => ({ cluster: 'other' }))).toBe(
    "S2 refuses this node: S2 belongs to cluster 'test', not to 'other'",
  );
});

test('a node with another configuration is refused', async () => {
  expect(await refusal(() => ({ fingerprint: 'other' }))).toBe(
    'S2 refuses this node: S2 runs with a different configuration than S1',
  );
});

test('a node that nobody knows is refused', async () => {
  const heard = await refusal((addressOfS2) => ({ self: 'S9', peers: new Map([['S2', addressOfS2]]) }));
  expect(heard).toBe("S2 refuses this node: S2 knows no node 'S9'");
});

test('a node that reaches another one than it meant is refused', async () => {
  const heard = await refusal((addressOfS2) => ({ peers: new Map([['S3', addressOfS2]]) }));
  expect(heard).toBe("S3 refuses this node: this is S2, not 'S3'");
});
