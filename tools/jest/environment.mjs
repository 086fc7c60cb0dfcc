// Jest's environment for Node, with quick access to the built-ins. In a context of `node:vm` each use of a global, as of `Math` or
// `Map`, is a call into C++ and through Jest's proxy, which V8 can not compile away. A constant of the same name comes first.
import { AsyncLocalStorage } from 'node:async_hooks';
import { runInContext } from 'node:vm';
import { TestEnvironment } from 'jest-environment-node';
import { hasMutation } from '../mutants/mutation.mjs';
import { compileOnce } from './compile-once.mjs';

compileOnce();

/** None that tests replace: timers, `Date` and `performance` stay what they are. */
const builtIns =
  `Array ArrayBuffer BigInt Boolean Buffer DataView Error Float64Array Int32Array JSON Map Math Number Object Promise
  Reflect RegExp Set String Symbol Uint32Array Uint8Array WeakMap WeakSet encodeURIComponent`.split(/\s+/);

/**
 * Jest tracks the running test in an `AsyncLocalStorage`, makes a new one for each test file, and never disables it. Before
 * Node 24, every promise costs time for each enabled storage, so a worker would get slower with every file. That would cost
 * over a tenth of the processor time of the quick tests.
 *
 * @type {Set<AsyncLocalStorage<unknown>>}
 */
const enabledStorages = new Set();
const { run } = AsyncLocalStorage.prototype;
AsyncLocalStorage.prototype.run = function (/** @type {unknown[]} */ ...args) {
  enabledStorages.add(this);
  return Reflect.apply(run, this, args);
};

export default class extends TestEnvironment {
  #isMutated;
  #isKilled = false;

  constructor(config, context) {
    super(config, context);
    this.#isMutated = hasMutation(config.projectConfig.globals);
  }

  async setup() {
    await super.setup();
    runInContext(`const { ${builtIns.join()} } = globalThis;`, this.context);
  }

  async teardown() {
    for (const storage of enabledStorages) storage.disable();
    enabledStorages.clear();
    await super.teardown();
  }

  /** One failure kills a mutant, so the tests after it are skipped. */
  handleTestEvent({ name, test }) {
    if (!this.#isMutated) return;
    if (name === 'test_done' && test.errors.length > 0) this.#isKilled = true;
    if (name === 'test_start' && this.#isKilled) test.mode = 'skip';
  }
}
