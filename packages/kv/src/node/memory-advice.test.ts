import { expect, test } from '@jest/globals';
import { TestClock } from '@synod/kernel/testing';
import { MiB } from '../common/heap-limit.js';
import { MemoryWarnings } from './memory-warnings.js';
import { quotaOf } from './quota.js';

/** The sizes of a server, in MiB. */
interface Sizes {
  readonly store: number;
  readonly heap: number;
  readonly memory: number;
}

function warningsAt({ store, heap, memory }: Sizes): string[] {
  const messages: string[] = [];
  const quota = quotaOf({ heapBytes: heap * MiB, memoryBytes: memory * MiB });
  const warnings = new MemoryWarnings('S1', quota, new TestClock(), (_, message) => messages.push(message));
  warnings.checkSize({ bytes: store * MiB, lastingBytes: store * MiB });
  return messages;
}

/** The sizes after a user has done what a message advises. */
function following(message: string, sizes: Sizes): Sizes {
  const heap = /--max-old-space-size=(\d+)/.exec(message)?.[1] ?? sizes.heap;
  const memory = /at least (\d+) MiB of memory/.exec(message)?.[1] ?? sizes.memory;
  return { store: sizes.store, heap: Number(heap), memory: Number(memory) };
}

test.each([128, 256, 300, 512, 1_024, 4_096])(
  'in a container of %i MiB, all warnings give the same advice, and following it ends them',
  (memory) => {
    const heaps = [64, 96, 128, 256, 512, 2_048];
    const servers = heaps.flatMap((heap) => [1, 20, 24, 40, 75, 130, 380].map((store) => ({ store, heap, memory })));
    const warned = servers.filter((sizes) => warningsAt(sizes).length > 0);
    expect(warned).not.toEqual([]);
    for (const sizes of warned) {
      const [advised, ...others] = warningsAt(sizes).map((message) => following(message, sizes));
      for (const other of others) expect(other).toEqual(advised);
      expect({ sizes, warnings: warningsAt(advised!) }).toEqual({ sizes, warnings: [] });
    }
  },
);

test('a container that has room for the store is advised the largest heap that fits, and no more memory', () => {
  expect(warningsAt({ store: 75, heap: 2_048, memory: 512 })).toEqual([
    expect.stringMatching(/run that server with NODE_OPTIONS=--max-old-space-size=352$/),
  ]);
});

test.each(['--max-old-space-size=2048', '--max_old_space_size=2048'])(
  'the advice names the command line if %s there would override the variable',
  (flag) => {
    process.execArgv.push(flag);
    try {
      const advice = `run that server with --max-old-space-size=352 on Node's command line, in place of ${flag}`;
      expect(warningsAt({ store: 75, heap: 2_048, memory: 512 })).toEqual([expect.stringContaining(advice)]);
    } finally {
      process.execArgv.pop();
    }
  },
);
