// Makes a process on Linux with glibc take its system for Alpine: `node --require ./like-alpine.cjs PROGRAM`.
//
// The file that marks Alpine seems to exist, and the process reports no glibc. So fs-native-extensions cannot be loaded. On
// x64 the loader of LevelDB does not see the file, because this system could not load its binary for musl. `ALPINE_ARCH`
// names another processor.
const fs = require('node:fs');
const { syncBuiltinESMExports } = require('node:module');
const os = require('node:os');

const arch = process.env['ALPINE_ARCH'];
if (arch !== undefined) {
  Object.defineProperty(process, 'arch', { value: arch });
  Object.assign(os, { arch: () => arch });
}

const { existsSync } = fs;
fs.existsSync = (path) => {
  if (path !== '/etc/alpine-release') return existsSync(path);
  const isLoaderOfLevel = String(new Error().stack).includes('node-gyp-build');
  return arch !== undefined || !isLoaderOfLevel;
};

const getReport = process.report.getReport.bind(process.report);
process.report.getReport = () => {
  const report = /** @type {{ header: { glibcVersionRuntime?: string } }} */ (getReport());
  delete report.header.glibcVersionRuntime;
  return report;
};

syncBuiltinESMExports();
