import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect, test } from '@jest/globals';

const cwd = fileURLToPath(new URL('../..', import.meta.url));

test.each([
  ['@synod/register:test', 'packages/simulator/test/order-search/model.ts'],
  ['@synod/ledger:typecheck', 'packages/simulator/test/order-search/model.ts'],
  ['@synod/replica:test', 'packages/paxos/test/multi/relations.ts'],
])(
  '%s runs again after a change to %s, which it imports',
  (task, file) => {
    const { stdout } = spawnSync('npx', ['nx', 'show', 'target', 'inputs', task, '--check', file], { cwd });
    expect(String(stdout)).toContain(`${file} is an input for ${task}`);
  },
  60_000,
);
