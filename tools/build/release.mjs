// `npm run release`: builds all packages, gives them a version, and publishes the public ones. It leaves git to the caller.
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { repository } from './shipped.mjs';

const usage = 'usage: npm run release -- VERSION --registry URL [--source-url URL]';
const { version, registry, sourceUrl } = readArguments();

// A clean clone has no Nx yet.
execFileSync(process.execPath, [join(repository, 'tools', 'build', 'bootstrap.mjs')], { stdio: 'inherit' });
const { releasePublish, releaseVersion } = await import('nx/release');
setRootVersion();
await releaseVersion({ specifier: version, gitCommit: false, gitTag: false, stageChanges: false });
if (sourceUrl) process.env.SYNOD_SOURCE_URL = sourceUrl;
const tag = version.includes('-') ? 'next' : 'latest';
const results = await releasePublish({ registry, tag });
const failed = Object.keys(results).filter((name) => results[name]?.code !== 0);
if (failed.length > 0) fail(`not published: ${failed.join(', ')}. The same command publishes what is missing.`);
console.log(`Published ${version} to ${registry}. Commit the new versions, and tag that commit.`);

function readArguments() {
  try {
    const { values, positionals } = parseArgs({
      allowPositionals: true,
      options: { registry: { type: 'string' }, 'source-url': { type: 'string' } },
    });
    const [version = '', ...others] = positionals;
    if (!/^\d+\.\d+\.\d+(-[\w.]+)?$/.test(version) || others.length > 0)
      throw new Error('give one version, such as 0.6.0');
    // There is no default, so that a trial cannot reach a public registry.
    if (!values.registry || !URL.canParse(values.registry)) throw new Error('--registry must be a URL');
    return { version, registry: values.registry, sourceUrl: values['source-url'] };
  } catch (error) {
    return fail(`${/** @type {Error} */ (error).message}\n${usage}`);
  }
}

/** The root package is no project of Nx. */
function setRootVersion() {
  const file = join(repository, 'package.json');
  writeFileSync(file, readFileSync(file, 'utf8').replace(/"version": ".*?"/, `"version": "${version}"`));
}

/**
 * @param {string} message
 * @returns {never}
 */
function fail(message) {
  console.error(`release: ${message}`);
  process.exit(1);
}
