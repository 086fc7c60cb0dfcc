import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, jest, test } from '@jest/globals';
import { temporaryDirectory } from '../../../kernel/test/temporary-directory.js';
import { SharedDirectory } from './shared-directory.js';

test('where the file system has no locks, a shared directory is refused and its socket stays', async () => {
  const tryLock = () => {
    throw Object.assign(new Error('no locks available'), { code: 'ENOLCK' });
  };
  jest.unstable_mockModule('fs-native-extensions', () => ({ default: { tryLock } }));
  const root = temporaryDirectory();
  const directory = await SharedDirectory.open(root);
  try {
    writeFileSync(join(root, 'shared', 'socket'), '');
    await expect(directory.lock()).rejects.toMatchObject({
      code: 'config',
      message: expect.stringContaining('cannot be locked reliably (no locks available)'),
    });
    expect(readdirSync(join(root, 'shared'))).toContain('socket');
  } finally {
    await directory.close();
  }
});
