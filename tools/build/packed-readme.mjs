// A README links to the manual and the sources by relative paths, which lead nowhere in a package.
import { posix } from 'node:path';

const codeBlock = /(^```.*?^```)/ms;
const link = /(!?)\[((?:[^[\]]|\[[^\]]*\])*)\]\(([^()\s]+)\)/g;

/**
 * A link to another file becomes one to `sourceUrl`. Without that, it becomes text that names the file in the repository.
 *
 * @param {string} text
 * @param {string} folder of the README, relative to the repository and with forward slashes
 * @param {string | undefined} sourceUrl where the files of this version can be read, such as `https://host/synod/blob/v1.0.0`
 * @returns {string}
 */
export function packedReadme(text, folder, sourceUrl) {
  /** @type {(whole: string, mark: string, label: string, target: string) => string} */
  const relink = (whole, mark, label, target) => {
    const worksAnywhere = /^([a-z]+:|#)/.test(target);
    if (worksAnywhere) return whole;
    const path = posix.join(folder, target);
    if (sourceUrl) return `${mark}[${label}](${sourceUrl.replace(/\/$/, '')}/${path})`;
    return `${label} (\`${path.split('#')[0]}\` in the repository)`;
  };
  const isCode = (/** @type {number} */ index) => index % 2 === 1;
  const parts = text.split(codeBlock);
  return parts.map((part, index) => (isCode(index) ? part : part.replace(link, relink))).join('');
}
