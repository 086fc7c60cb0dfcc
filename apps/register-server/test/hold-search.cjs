// Preloaded into a server, it holds a search thread at its first hash. The thread creates the file `searching` in the
// directory HOLD_SEARCH, and goes on when the test has removed it.
const crypto = require('node:crypto');
const { existsSync, writeFileSync } = require('node:fs');
const { syncBuiltinESMExports } = require('node:module');
const { join } = require('node:path');
const { isMainThread } = require('node:worker_threads');

if (!isMainThread) {
  const { hash } = crypto;
  const file = join(process.env.HOLD_SEARCH, 'searching');
  crypto.hash = (...args) => {
    writeFileSync(file, '');
    while (existsSync(file)) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5);
    crypto.hash = hash;
    syncBuiltinESMExports();
    return hash(...args);
  };
  syncBuiltinESMExports();
}
