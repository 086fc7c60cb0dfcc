import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { SynodError } from '@synod/kernel';
import { exitCodes } from '../../exit-codes.js';
import { FakeReplicas } from '../../../test/fake-replicas.js';
import { runMain } from '../../../test/run-main.js';

let replicas: FakeReplicas;
beforeEach(async () => {
  replicas = await FakeReplicas.start('S1', 'S2', 'S3');
});
afterEach(() => replicas.close());

const cluster = (...args: string[]) => runMain('cluster', ...args, '--connect', replicas.addressOf('S3'));
const lostReply = new SynodError('unavailable', 'the connection closed', { definite: false });

describe('list', () => {
  test("shows each member's role, state, lag and snapshot", async () => {
    await replicas.add('S4', 'learner');
    await replicas.add('S5', 'joining');
    replicas.statuses['S1'] = { snapshot: { height: 8, index: 16, bytes: 512 } };
    replicas.statuses['S2'] = { height: 7 };
    replicas.update('S2', { connected: false });
    await replicas.stop('S4');
    await replicas.stop('S5');
    replicas.update('S5', { connected: true, lag: 9 });
    const { stdout } = await cluster('list');
    expect(stdout.split('\n').map((line) => line.replace(/127\S+ +|address +/, ''))).toEqual([
      'cluster words: S1 leads',
      '  server  role     state         height  lag  snapshot',
      '  S1      leader   up                10    0  512 bytes at 8',
      '  S2      voter    disconnected       7    3  -',
      '  S3      voter    up                10    0  -',
      '  S4      learner  down               -    -  -',
      '  S5      joining  unreachable        -    9  -',
      '',
    ]);
  });

  test('reports the current members even if the server asked knows only old ones', async () => {
    replicas.statuses['S3'] = { height: 2, leader: 'S3', members: replicas.members };
    await replicas.add('S4');
    replicas.leader = 'S4';
    replicas.members = replicas.members.filter(({ id }) => id !== 'S3');
    const progress = { role: 'voter', state: 'up', height: 10, index: 20, lag: 0 };
    expect(JSON.parse((await cluster('list', '--json')).stdout)).toEqual({
      cluster: 'words',
      leader: 'S4',
      hasMajority: true,
      members: ['S1', 'S2', 'S4'].map((id) => ({ id, address: replicas.addressOf(id), ...progress })),
    });
  });

  test('works without a majority, and fails if no server responds', async () => {
    replicas.leader = undefined;
    expect(await cluster('list')).toMatchObject({ code: 0, stdout: expect.stringContaining('words: no majority\n') });
    await replicas.stop('S3');
    const stderr = `synod: no server is responding at ${replicas.addressOf('S3')}\n`;
    expect(await cluster('list')).toEqual({ code: exitCodes.unreachable, stdout: '', stderr });
  });
});

describe('add', () => {
  test.each([
    [[], undefined, 'joining', 'is joining; it will vote once it runs and has caught up'],
    [['--voter'], false, 'voter', 'is a voter'],
    [['--learner'], true, 'learner', 'is a learner'],
  ] as const)('%j goes to the leader and prints the new role', async (flags, learner, role, outcome) => {
    replicas.change.mockImplementation(() => replicas.add('S4', role));
    const { stdout } = await cluster('add', 'S4', '127.0.0.1:1', ...flags);
    expect(stdout).toBe(`S4 at 127.0.0.1:1 ${outcome}\n`);
    expect(replicas.change.mock.calls).toEqual([['S1', { id: 'S4', address: '127.0.0.1:1', learner }]]);
  });

  test.each([
    [['S4', 'nowhere'], '"nowhere" is not host:port'],
    [['S4', '127.0.0.1:1', '--learner', '--voter'], "'--learner' cannot be used with option '--voter'"],
    [['', '127.0.0.1:1'], 'id is empty'],
  ])('%j is a usage error', async (args, message) => {
    const stderr = expect.stringContaining(message);
    expect(await cluster('add', ...args)).toEqual({ code: exitCodes.usage, stdout: '', stderr });
    expect(replicas.change).not.toHaveBeenCalled();
  });

  test('is not sent while no server has a majority, so it certainly fails', async () => {
    replicas.leader = undefined;
    // A server gets a quarter of the timeout to answer. With 8 s, that is as long as in the other tests.
    const { code, stderr } = await cluster('add', 'S4', '127.0.0.1:1', '--timeout', '8');
    expect([code, stderr]).toEqual([exitCodes.unreachable, 'synod: no server has a majority after 8 s\n']);
    expect(replicas.change).not.toHaveBeenCalled();
  });
});

describe('remove', () => {
  test('asks another server to remove the leader', async () => {
    expect((await cluster('remove', 'S1', '--json')).stdout).toBe('{"server":"S1","removed":true}\n');
    expect(replicas.change.mock.calls).toEqual([[expect.stringMatching(/S[23]/), 'S1']]);
  });

  test.each([
    ['unknown_server', exitCodes.refused],
    ['no_quorum', exitCodes.unreachable],
  ] as const)('is not repeated after a refusal with %s', async (code, exitCode) => {
    replicas.change.mockRejectedValue(new SynodError(code, 'no'));
    expect(await cluster('remove', 'S9')).toEqual({ code: exitCode, stdout: '', stderr: 'synod: no\n' });
    expect(replicas.change).toHaveBeenCalledTimes(1);
  });

  test('succeeds if the server is gone after an attempt whose reply was lost', async () => {
    replicas.change.mockRejectedValueOnce(lostReply).mockRejectedValue(new SynodError('unknown_server', 'no S2'));
    expect(await cluster('remove', 'S2')).toEqual({ code: exitCodes.done, stdout: 'S2 was removed\n', stderr: '' });
  });

  test('has an unknown outcome if it is refused after an attempt whose reply was lost', async () => {
    replicas.change.mockRejectedValueOnce(lostReply).mockRejectedValue(new SynodError('no_quorum', 'no'));
    const stderr = 'synod: outcome unknown: no\n';
    expect(await cluster('remove', 'S2')).toEqual({ code: exitCodes.unknown, stdout: '', stderr });
  });
});
