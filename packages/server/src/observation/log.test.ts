import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, jest, test } from '@jest/globals';
import { temporaryDirectory } from '../../../kernel/test/temporary-directory.js';
import { openLog } from './log.js';

const fullDisk = '/dev/full'; // of Linux: it takes nothing, as a disk without room

(existsSync(fullDisk) ? test : test.skip)('a disk that is full when a line is logged does not end who logs it', () => {
  const log = openLog({ file: fullDisk });
  expect(() => log.logger.info('a line')).not.toThrow();
  expect(() => log.logger.info('another')).not.toThrow();
  log.close();
});

test('a line is in the file by the time that the console gets it', () => {
  const folder = temporaryDirectory();
  const file = join(folder, 'server.log');
  const log = openLog({ file, console: true });
  let inFile = '';
  const print = jest.spyOn(process.stdout, 'write').mockImplementation(() => {
    inFile = readFileSync(file, 'utf8');
    return true;
  });
  try {
    log.logger.info('a line');
    expect(inFile).toContain('a line');
  } finally {
    print.mockRestore();
    log.close();
  }
});
