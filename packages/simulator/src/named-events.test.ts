import { expect, test } from '@jest/globals';
import type { DiskState, TransportEvents } from '@synod/kernel';
import { Directory } from './directory.js';
import { defaultDisk, SimulatedDisk } from './disk.js';
import { NamedEvents } from './named-events.js';
import { seededRandom } from './random.js';
import { Timeline } from './timeline.js';

const standingIn = (incarnation: bigint): DiskState => ({ disk: 'S2/0', incarnation, recovered: 0, earlier: [] });

test('a write count follows the greeting of its own process, if that came while the name led elsewhere', () => {
  const passedOn: string[] = [];
  const events = {
    greet: (peer, { incarnation }) => void passedOn.push(`${peer} greets in ${incarnation}`),
    heard: (peer, number) => void passedOn.push(`${peer} holds ${number}`),
  } satisfies Partial<TransportEvents<string>>;
  const directory = new Directory(new Map([["S2'", 'S2']]));
  const disk = new SimulatedDisk('S1', new Timeline(), seededRandom(1), defaultDisk);
  const named = new NamedEvents('S1', { directory, disk }, events as unknown as TransportEvents<string>, () => {});

  named.greet('S2', standingIn(1n));
  directory.direct('S1', 'S2', "S2'");
  named.greet('S2', standingIn(2n));
  directory.direct('S1', 'S2', 'S2');
  named.heard('S2', 6);
  named.heard('S2', 7);

  expect(passedOn).toEqual(['S2 greets in 1', 'S2 greets in 2', 'S2 holds 6', 'S2 holds 7']);
});
