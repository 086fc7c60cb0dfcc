// Jest gives each test file a new context, and compiles every module again for it, its own included. That is a sixth of the
// processor time of the quick tests. Here a process keeps what it has compiled. Each context still evaluates the modules itself.
import { cachedDataVersionTag } from 'node:v8';
import vm from 'node:vm';

/**
 * Node binds `import()` to the context for which the code was compiled, so such code cannot be kept.
 * The pattern also matches comments and strings, which only costs time.
 */
const dynamicImport = /\bimport\s*\(/;

/** Replaces the two ways in which Jest compiles: one for CommonJS, and one for ES modules. */
export function compileOnce() {
  keepCommonJs();
  keepEsModules();
}

/** A `Script` belongs to no context, and keeps the bytecode of the functions that have run. */
function keepCommonJs() {
  const { compileFunction } = vm;
  /** @type {Map<string, { source: string, script: vm.Script }>} */
  const compiled = new Map();
  vm.compileFunction = (source, parameters = [], options = {}) => {
    const { filename, parsingContext } = options;
    if (!filename || !parsingContext) return compileFunction(source, parameters, options);
    const key = `${filename} ${parameters.join()}`;
    let known = compiled.get(key);
    if (known?.source !== source) {
      if (source.startsWith('#!') || dynamicImport.test(source)) return compileFunction(source, parameters, options);
      const wrapped = `(function (${parameters.join()}) {\n${source}\n})`;
      known = { source, script: new vm.Script(wrapped, { filename, lineOffset: -1 }) };
      compiled.set(key, known);
    }
    return known.script.runInContext(parsingContext);
  };
}

/** A module belongs to one context, so only V8's cached data can be kept. */
function keepEsModules() {
  /** @type {Map<string, { source: string, cachedData: Buffer }>} */
  const compiled = new Map();
  vm.SourceTextModule = class extends vm.SourceTextModule {
    /**
     * @param {string} source
     * @param {vm.SourceTextModuleOptions} options
     */
    constructor(source, options) {
      // V8 rejects the data after a test has set one of its flags, which changes the tag.
      const key = `${options.identifier} ${cachedDataVersionTag()}`;
      const known = compiled.get(key);
      const cachedData = known?.source === source ? known.cachedData : undefined;
      super(source, { ...options, cachedData });
      if (cachedData || dynamicImport.test(source)) return;
      // @ts-expect-error: Node's types lack this method
      compiled.set(key, { source, cachedData: this.createCachedData() });
    }
  };
}
