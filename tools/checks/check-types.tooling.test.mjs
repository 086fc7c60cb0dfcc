import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect, test } from '@jest/globals';
import { makeWorkspace } from './fixture.mjs';

test('a new file in tools/ is type-checked; tests and listed files are not, even if it imports them', () => {
  const untyped = 'export const twice = (n) => 2 * n;\n';
  const { root, dispose } = makeWorkspace({
    'untyped.txt': '# a comment\nold.mjs\n',
    'old.mjs': untyped,
    'old.test.mjs': untyped,
    'folder/new.mjs': `import '../old.mjs';\n${untyped}`,
  });
  try {
    const program = fileURLToPath(new URL('check-types.mjs', import.meta.url));
    const { status, stdout } = spawnSync(process.execPath, [program, root], { cwd: root, encoding: 'utf8' });
    expect(stdout).toMatch(/^folder\/new\.mjs\(2,\d+\): error TS7006: .*\n$/);
    expect(status).toBe(1);
  } finally {
    dispose();
  }
});
