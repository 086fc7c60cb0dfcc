import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { FakeReplicas } from '../test/fake-replicas.js';
import { untilRestored } from '../test/until-restored.js';
import { Workbench } from '../test/workbench.js';

let bench: Workbench;
let replicas: FakeReplicas;
beforeEach(async () => {
  [bench, replicas] = await Promise.all([Workbench.make(), FakeReplicas.start('S1')]);
});
afterEach(() => Promise.all([bench.close(), replicas.close()]));

/** Moves the cluster from S1 to S2, and waits until each step is shown. */
async function expectFollows(shows: (text: string) => Promise<unknown>): Promise<void> {
  await shows('S1 leads');
  await replicas.add('S2', 'joining');
  await shows(`S2 was added at ${replicas.addressOf('S2')} (joining, up)`);
  replicas.update('S2', { role: 'voter' });
  await shows('S2 is a voter');
  replicas.leader = 'S2';
  await replicas.stop('S1');
  await shows('S2 leads');
  await shows('S1 is down');
  replicas.members = replicas.members.slice(1);
  await shows('S1 was removed');
  replicas.statuses['S2'] = { snapshot: { height: 9, index: 18, bytes: 2048 } };
  await shows('S2 has a snapshot at height 9 (2048 bytes)');
  await replicas.stop('S2');
  await shows('no server responds');
}

test('synod tui follows a cluster of replicas beyond the server that it connected to', async () => {
  const pty = bench.open('tui', '--connect', replicas.addressOf('S1'));
  await expectFollows((text) => pty.shows(text));
  pty.press('q');
  await untilRestored(pty, 0);
});

test('without a terminal, synod tui prints the members and then every change until a signal ends it', async () => {
  const synod = bench.start('tui', '--connect', replicas.addressOf('S1'));
  await expectFollows((text) => synod.shows(text));
  expect(synod.stdout).toMatch(/^cluster words: S1 leads\n {2}server .*\n {2}S1 .*\n(\d{4}-\S+Z .+\n)+$/);
  expect(await synod.kill('SIGINT')).toEqual({ code: 0, signal: null });
  expect(synod.stderr).toBe('');
});
