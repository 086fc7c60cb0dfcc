// Jest starts the largest files first, unless it remembers an earlier run. A small file that takes minutes would then
// start late, and run on alone while the other workers have nothing left to do.
import { createRequire } from 'node:module';

/** @type {typeof import('@jest/test-sequencer').default} Its declarations describe only the CommonJS entry. */
const Sequencer = createRequire(import.meta.url)('@jest/test-sequencer').default;
const slowest = /[\\/](catch-ups\.processes|stores|default-seeds|kv\.mutants|programs)\.test\.\w+$/;

export default class SlowestFirst extends Sequencer {
  /** @override @param {Parameters<InstanceType<typeof Sequencer>['sort']>[0]} tests */
  async sort(tests) {
    const sorted = await super.sort(tests);
    return [...sorted.filter(({ path }) => slowest.test(path)), ...sorted.filter(({ path }) => !slowest.test(path))];
  }
}
