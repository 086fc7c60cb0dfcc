// The parts of the README, from which its tests take their commands and outputs.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { repository } from '../../tools/build/shipped.mjs';

export const readme = readFileSync(join(repository, 'README.md'), 'utf8');

/**
 * @param {string} heading of the second level
 * @returns {string}
 */
export function sectionOf(heading) {
  const section = readme.split(/^## /m).find((text) => text.startsWith(heading));
  return section ?? assert.fail(`the README has no section "${heading}"`);
}

/**
 * The contents of the code blocks in one language.
 *
 * @param {string} text
 * @param {string} language
 * @returns {string[]}
 */
export function blocks(text, language) {
  return [...text.matchAll(/^```(\w+)\n(.*?)^```/gms)]
    .filter(([, name]) => name === language)
    .map(([, , code = '']) => code);
}
