import { expect, jest, test } from '@jest/globals';
import { lateImport } from './late-import.js';

test('a failed import advises a reload, is tried again, and is not repeated after a success', async () => {
  const load = jest.fn<() => Promise<string>>().mockRejectedValueOnce(new Error('Cannot find module'));
  load.mockResolvedValue('module');
  const importPart = lateImport('the code for backups', load);
  await expect(importPart()).rejects.toMatchObject({
    code: 'config',
    message: expect.stringMatching(/^the code for backups cannot be loaded: Cannot find module.*reload/),
  });
  expect([await importPart(), await importPart()]).toEqual(['module', 'module']);
  expect(load).toHaveBeenCalledTimes(2);
});
