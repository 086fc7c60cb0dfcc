// npm cannot be told to pack the root package from another folder, so the pages that differ in its tarball are replaced
// while it packs. A journal is written first, by which the next packing cleans up after one that was interrupted.
// All paths are relative to the repository.
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { repository } from './shipped.mjs';
import { removeSync } from './remove-sync.mjs';

const pagesJournal = '.nx/replaced-pages.json';

/**
 * @param {Map<string, string>} texts by path
 * @param {string} journal
 */
export function replaceFiles(texts, journal = pagesJournal) {
  restoreFiles(journal);
  const all = [...texts].map(([path, packed]) => ({ path, original: read(path), packed }));
  const replacements = all.filter(({ original, packed }) => original !== packed);
  writeAtOnce(journal, JSON.stringify(replacements));
  for (const { path, packed } of replacements) writeAtOnce(path, packed);
}

/**
 * A file that was edited since it was replaced stays as it is.
 *
 * @param {string} journal
 * @returns {boolean} whether any file had been replaced
 */
export function restoreFiles(journal = pagesJournal) {
  const replacements = readJournal(journal);
  for (const { path, original, packed } of replacements) {
    if (read(path) === packed) writeAtOnce(path, original);
  }
  removeSync(join(repository, journal));
  return replacements.length > 0;
}

/**
 * The text of a page, even while it is replaced.
 *
 * @param {string} path
 * @returns {string | undefined}
 */
export function readOriginal(path) {
  const text = read(path);
  const replacement = readJournal(pagesJournal).find((it) => it.path === path && it.packed === text);
  return replacement?.original ?? text;
}

/**
 * @param {string} journal
 * @returns {{ path: string, original: string, packed: string }[]}
 */
function readJournal(journal) {
  return JSON.parse(read(journal) ?? '[]');
}

/** @param {string} path */
function read(path) {
  const file = join(repository, path);
  return existsSync(file) ? readFileSync(file, 'utf8') : undefined;
}

/**
 * @param {string} path
 * @param {string} text
 */
function writeAtOnce(path, text) {
  const draft = join(repository, '.nx', `draft.${process.pid}`);
  mkdirSync(join(repository, '.nx'), { recursive: true });
  writeFileSync(draft, text);
  renameSync(draft, join(repository, path));
}
