// npm packs the files that are in a package's folder, so those that differ in the tarball are replaced meanwhile.
// A record of each is written first, by which the next packing cleans up after one that was interrupted.
// All paths are relative to the repository.
import { mkdirSync, readdirSync, readFileSync, renameSync, rmdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { filesAt, repository } from './shipped.mjs';

/**
 * @typedef {object} Replacement
 * @property {string} owner the folder of the package that is being packed
 * @property {string} path
 * @property {string | undefined} original undefined if the file is only in the tarball
 * @property {string} packed
 */

const records = '.nx/replaced';

/**
 * @param {string} owner
 * @param {Map<string, string>} texts by path
 */
export function replaceFiles(owner, texts) {
  for (const [path, packed] of texts) {
    if (packed === read(path)) continue;
    writeAtOnce(recordOf(path), JSON.stringify({ owner, path, original: readOriginal(path), packed }));
    writeAtOnce(path, packed);
  }
}

/**
 * A file that was edited since it was replaced stays as it is.
 *
 * @param {string} owner
 * @returns {boolean} whether any file had been replaced
 */
export function restoreFiles(owner) {
  const replacements = filesAt(records).flatMap((record) => readRecord(record) ?? []);
  const owned = replacements.filter((replacement) => replacement.owner === owner);
  for (const { path, original, packed } of owned) {
    if (read(path) === packed) {
      if (original === undefined) removeWithEmptyFolders(path);
      else writeAtOnce(path, original);
    }
    rmSync(join(repository, recordOf(path)), { force: true });
  }
  return owned.length > 0;
}

/**
 * The text of a file, even while it is replaced for another package.
 *
 * @param {string} path
 * @returns {string | undefined}
 */
export function readOriginal(path) {
  const text = read(path);
  const replacement = readRecord(recordOf(path));
  return replacement && replacement.packed === text ? replacement.original : text;
}

/** @param {string} path */
function recordOf(path) {
  return `${records}/${encodeURIComponent(path)}.json`;
}

/**
 * @param {string} record
 * @returns {Replacement | undefined}
 */
function readRecord(record) {
  const text = read(record);
  return text === undefined ? undefined : JSON.parse(text);
}

/** @param {string} path */
function read(path) {
  try {
    return readFileSync(join(repository, path), 'utf8');
  } catch (error) {
    if (/** @type {NodeJS.ErrnoException} */ (error).code === 'ENOENT') return undefined;
    throw error;
  }
}

/**
 * @param {string} path
 * @param {string} text
 */
function writeAtOnce(path, text) {
  const file = join(repository, path);
  const draft = join(repository, `${records}.${process.pid}`);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(draft, text);
  renameSync(draft, file);
}

/** @param {string} path */
function removeWithEmptyFolders(path) {
  const file = join(repository, path);
  rmSync(file);
  for (let folder = dirname(file); readdirSync(folder).length === 0; folder = dirname(folder)) rmdirSync(folder);
}
