// The Markdown pages of a package, as its tarball has them. In the repository they link to files that a package lacks.
// SYNOD_SOURCE_URL says where those can be read, such as `https://host/synod/blob/v1.0.0`.
// All paths are relative to the repository, and have forward slashes.
import { readdirSync, readFileSync } from 'node:fs';
import { join, posix, relative } from 'node:path';
import { readOriginal } from './replaced-files.mjs';
import { filesAt, repository, shippedWorkspaces } from './shipped.mjs';

/** Code is matched too, so that nothing within it is taken for a link. */
const codeOrLink = /^ *```.*?^ *```|`[^`\n]*`|(!?)\[((?:[^[\]]|\[[^\]]*\])*)\]\(([^()\s]+)\)/gms;
const sourceUrl = process.env.SYNOD_SOURCE_URL;
const workspaces = shippedWorkspaces();
const entryPoints = workspaces.flatMap((workspace) => workspace.entryPoints);

/**
 * The package `synod` has the manual and the READMEs in the places that they have in the repository.
 *
 * @returns {Map<string, string>} texts by path
 */
export function packedPagesOfRoot() {
  /** @type {string[]} */
  const patterns = JSON.parse(read('package.json')).files.filter((/** @type {string} */ it) => it !== 'dist');
  const matching = ['README.md', 'LICENSE', 'package.json', ...patterns].flatMap(expandStar).flatMap(filesAt);
  const files = matching.filter((path) => !patterns.includes(`!${path}`));
  const shipped = [...files, ...files.map(posix.dirname).filter((folder) => !/^(apps|packages)\//.test(folder))];
  const places = new Map(shipped.map((path) => [path, path]));
  const pages = files.filter((path) => path.endsWith('.md'));
  return new Map(pages.map((page) => [page, withRootImports(relinked(read(page), page, places, sourceUrl), "'")]));
}

/**
 * A workspace has its README, and in its own docs/ the pages that it cites.
 *
 * @param {string} folder
 * @returns {Map<string, string>} texts by path
 */
export function packedPagesOfWorkspace(folder) {
  const readme = `${folder}/README.md`;
  // The errors of its dependencies reach its users too, and they cite the pages for operators.
  const ofDependencies = dependenciesOf(folder).flatMap(pagesCitedIn);
  const cited = [...pagesCitedIn(folder), ...ofDependencies.filter((page) => page.startsWith('docs/operating/'))];
  const places = new Map(cited.map((page) => [page, `${folder}/${page}`]));
  places.set(readme, readme);

  const texts = new Map([...places].map(([page, place]) => [place, relinked(read(page), page, places, sourceUrl)]));
  // A registry shows the README without the package's other files.
  if (sourceUrl) texts.set(readme, relinked(read(readme), readme, new Map(), sourceUrl));
  return texts;
}

/**
 * A link to a file that is not shipped becomes one to `url`. Without that, it becomes text that names the file.
 *
 * @param {string} text
 * @param {string} page its path
 * @param {Map<string, string>} places where each shipped file is while the package is packed
 * @param {string | undefined} url
 * @returns {string}
 */
export function relinked(text, page, places, url) {
  /** @type {(whole: string, mark: string, label: string, target: string | undefined) => string} */
  const relink = (whole, mark, label, target) => {
    const isCode = target === undefined;
    if (isCode || /^([a-z]+:|#)/.test(target)) return whole;
    const anchor = /#.*/.exec(target)?.[0] ?? '';
    const path = posix.join(posix.dirname(page), target.replace(/\/?(#.*)?$/, ''));
    const place = places.get(path);
    if (place !== undefined) {
      const way = posix.relative(posix.dirname(places.get(page) ?? page), place) || '.';
      return `${mark}[${label}](${way}${anchor})`;
    }
    if (url) return `${mark}[${label}](${url.replace(/\/$/, '')}/${path}${anchor})`;
    return `${label} (\`${path}\` in the repository)`;
  };
  return text.replace(codeOrLink, relink);
}

/**
 * Gives entry points the names that they have in the package `synod`.
 *
 * @param {string} text
 * @param {string} quotes the characters between which a name is changed
 * @returns {string}
 */
export function withRootImports(text, quotes = "'`") {
  const quotedName = new RegExp(`(?<=[${quotes}])@synod/([\\w/-]+)(?=[${quotes}])`, 'g');
  return text.replace(quotedName, (name, entryPoint) =>
    entryPoints.includes(entryPoint) ? `synod/${entryPoint}` : name,
  );
}

/**
 * @param {string} folder of a workspace
 * @returns {string[]}
 */
function pagesCitedIn(folder) {
  const files = [`${folder}/src`, `${folder}/proto`].flatMap(filesAt).filter((path) => !path.includes('.test.'));
  return files.flatMap(
    (path) => readFileSync(join(repository, path), 'utf8').match(/(?<![\w/])docs\/[\w/-]+\.md/g) ?? [],
  );
}

/**
 * @param {string} folder of a workspace
 * @returns {string[]} the folders of the workspaces that are installed with it
 */
function dependenciesOf(folder) {
  const names = new Set(Object.keys(JSON.parse(read(`${folder}/package.json`)).dependencies ?? {}));
  const folders = [];
  for (const name of names) {
    const workspace = workspaces.find(({ manifest }) => manifest.name === name);
    if (!workspace) continue;
    folders.push(relative(repository, workspace.folder));
    for (const other of Object.keys(workspace.manifest.dependencies ?? {})) names.add(other);
  }
  return folders;
}

/**
 * @param {string} pattern a path in which a star may stand for one folder
 * @returns {string[]}
 */
function expandStar(pattern) {
  const star = pattern.indexOf('*');
  if (star === -1) return [pattern];
  const entries = readdirSync(join(repository, pattern.slice(0, star)), { withFileTypes: true });
  return entries.filter((entry) => entry.isDirectory()).map(({ name }) => pattern.replace('*', name));
}

/** @param {string} path */
function read(path) {
  const text = readOriginal(path);
  if (text === undefined) throw new Error(`${path} belongs in the package, but does not exist`);
  return text;
}
