import { rm } from 'node:fs/promises';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { Workspace } from '../test/workspace.js';

let workspace: Workspace;
beforeEach(async () => {
  workspace = await Workspace.make(3);
});
afterEach(() => workspace.close());

test('a server whose disk is empty though its peers know it refuses to take part', async () => {
  const third = workspace.spawn('S3');
  await Promise.all(['S1', 'S2'].map((id) => workspace.start(id)));
  await workspace.untilUp('S1', 'S2', 'S3');
  await third.kill();
  await rm(workspace.dataOf('S3'), { recursive: true });
  const empty = workspace.spawn('S3');
  expect(await empty.exit).toEqual({ code: 4, signal: null });
  expect(empty.stderr).toMatch(/^synod-paxos-server: S3 starts with a disk that S[12] does not know .*\n$/);
  expect(empty.log.at(-1)).toMatchObject({ kind: 'fatal', code: 'disk_lost' });
  expect(empty.log.filter(({ kind }) => kind === 'fatal')).toHaveLength(1);
});
