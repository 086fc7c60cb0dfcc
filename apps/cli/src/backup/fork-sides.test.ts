import { expect, test } from '@jest/globals';
import { requireNoFork } from './fork-sides.js';

/** Each letter is the id of a block, and a dot is a block that was deleted. */
function logsOf(blocksByName: Record<string, string>) {
  return Object.entries(blocksByName).map(([name, ids]) => {
    const idAt = async (height: number) => (ids[height - 1] === '.' ? undefined : ids[height - 1]);
    return { name, blocks: { height: ids.length, idAt } };
  });
}

test('a log without its old blocks is on the side of a log that it continues', async () => {
  const logs = logsOf({ S1: 'abc', S2: 'axyz', S3: '...z!' });
  await expect(requireNoFork(logs)).rejects.toThrow(
    'side 1 is S3 (up to block 5) and S2 (up to block 4); side 2 is S1 (up to block 3).',
  );
});

test('a log from before the fork is on no side, although it agrees with both', async () => {
  const logs = logsOf({ S1: 'abc', S2: 'axyz', S3: 'a' });
  await expect(requireNoFork(logs)).rejects.toThrow('no side can be told for S3 (up to block 1).');
});
