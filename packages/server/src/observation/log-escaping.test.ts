import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { temporaryDirectory } from '../../../kernel/test/temporary-directory.js';
import { openLog } from './log.js';

test('a log line holds no control character or bidi override, and parses to the logged values', () => {
  const folder = temporaryDirectory();
  const file = join(folder, 'server.log');
  const log = openLog({ file });
  try {
    const key = '\u001b[2J\n\u009b\u202e';
    log.logger.info({ key }, key);
    const line = readFileSync(file, 'utf8');
    expect(line).toMatch(/^[ -~]+\n$/);
    expect(JSON.parse(line)).toMatchObject({ key, msg: key });
  } finally {
    log.close();
  }
});
