import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { exitCodes } from '@synod/server';
import type { AdminConnection, Failpoint } from '@synod/transport/client';
import { temporaryDirectory } from '../../../kernel/test/temporary-directory.js';
import { FaultyServers } from './faulty-servers.js';
import type { LocalMachines } from './local-machines.js';

const servers = ['S1', 'S2', 'S3'];
const never = new AbortController().signal;
const timeoutMs = 60_000;

/** Fake servers whose disks hold one file per write. `refusal`: the words with which a start on so many writes ends. */
function fakeMachines(refusal: (writes: number) => string | undefined = () => undefined) {
  const folder = temporaryDirectory();
  const events: string[] = [];
  const running = new Set(servers);
  const endings = new Map<string, string | undefined>();
  const directoryOf = (server: string) => join(folder, server);
  const writesOf = (server: string) => {
    mkdirSync(directoryOf(server), { recursive: true });
    return readdirSync(directoryOf(server)).length;
  };
  const write = (server: string) => writeFileSync(join(directoryOf(server), `${writesOf(server)}`), '');
  servers.forEach(write);
  const nothing = async () => {};
  const local: LocalMachines = {
    ...{ servers, directoryOf, pause: () => {}, resume: () => {}, untilAnswering: nothing, untilTakingPart: nothing },
    isRunning: (server) => running.has(server),
    launch: (server) => {
      events.push(`${server} starts on ${writesOf(server)} writes`);
      endings.set(server, refusal(writesOf(server)));
      if (!endings.get(server)) running.add(server);
    },
    crash: async (server) => void running.delete(server),
    ended: async (server) => endings.get(server) ?? new Promise<never>(() => {}),
    exitCodeOf: () => exitCodes.diskLost,
    untilWritten: async (server) => write(server),
    untilLinked: async (server) => void events.push(`${server} is linked`),
    admin: (server) => {
      const setFailpoint = async ({ name, action }: Failpoint) => void events.push(`${server} ${name} ${action}`);
      return { setFailpoint, setFaults: nothing, setLinks: nothing } as unknown as AdminConnection;
    },
  };
  return { local, events };
}

test('a ledger server starts on its backup only when its peers know a later write and cannot be killed', async () => {
  const free: string[] = [];
  const { local, events } = fakeMachines((writes) => {
    free.push(...servers.filter((server) => faulty.failpoints.isFree(server)));
    if (writes === 0) return 'S1 starts with a disk that S2 does not know';
    return writes === 1 && events.includes('S1 is linked') ? 'S2 remembers write 2 of S1' : undefined;
  });
  const faulty: FaultyServers = new FaultyServers({ local, lostDisk: 'stays out', seed: 1 });
  const swap = { kind: 'swapped-disk', node: 'S1' } as const;
  const armed = faulty.failpoints.set('S2', 'accept:after-write', timeoutMs, never);
  await faulty.make(swap);
  await faulty.heal(swap);
  expect(events).toEqual([
    'S2 accept:after-write kill',
    'S2 accept:after-write off',
    'S1 starts on 1 writes',
    'S1 starts on 2 writes',
    'S1 is linked',
    'S1 starts on 0 writes',
    'S1 starts on 1 writes',
    'S1 starts on 2 writes',
  ]);
  expect(await armed).toBe(false);
  expect(free).toEqual([]);
  expect(servers.filter((server) => faulty.failpoints.isFree(server))).toEqual(servers);
});

test('a failpoint that waited behind the loss of a disk is not armed in the next process', async () => {
  const { local, events } = fakeMachines();
  const faulty = new FaultyServers({ local, lostDisk: 'recovers', seed: 1 });
  const loss = faulty.make({ kind: 'lost-disk', node: 'S1' });
  expect(await faulty.failpoints.set('S1', 'write:after-write', timeoutMs, never)).toBe(false);
  await loss;
  expect(events).toEqual(['S1 starts on 0 writes']);
});

test.each([
  ['a peer', 'S2 remembers that another disk of S1 has superseded this one (1)'],
  ['a change of layout', 'another disk of S1 (2) has superseded this one (1): mount that disk'],
])('a superseded disk is refused as expected if it learns that from %s', async (_, refusal) => {
  const hasRecovered = () => events.includes('S1 starts on 0 writes');
  const { local, events } = fakeMachines((writes) => (writes > 0 && hasRecovered() ? refusal : undefined));
  const faulty = new FaultyServers({ local, lostDisk: 'recovers', seed: 1 });
  const swap = { kind: 'swapped-disk', node: 'S1' } as const;
  await faulty.make(swap);
  await faulty.heal(swap);
  expect(events.slice(-4)).toEqual([0, 1, 2, 0].map((writes) => `S1 starts on ${writes} writes`));
});
