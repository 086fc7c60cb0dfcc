// The `prepack` and `postpack` scripts of a package: `node pack-hooks.mjs before` and `after`, in its folder. They refuse
// to pack a workspace without its code, and give the tarball a README whose links work. SYNOD_SOURCE_URL: see packed-readme.mjs.
import { existsSync, mkdirSync, readFileSync, realpathSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { packedReadme } from './packed-readme.mjs';
import { repository } from './shipped.mjs';

const folder = relative(repository, realpathSync('.')).replaceAll(sep, '/');
const readme = join(repository, folder, 'README.md');
/** npm packs the file that is in the folder, so that is replaced meanwhile. This holds both of its texts. */
const swap = join(repository, '.nx', 'packing', folder, 'README.json');

if (process.argv[2] === 'before') {
  // The root package builds itself.
  if (folder !== '') requireBuild();
  restoreReadme();
  replaceReadme();
} else {
  restoreReadme();
}

function requireBuild() {
  /** @type {{ name: string, exports: Record<string, string | { default: string }> }} */
  const { name, exports } = JSON.parse(readFileSync('package.json', 'utf8'));
  const targets = Object.values(exports).map((target) => (typeof target === 'string' ? target : target.default));
  const missing = targets.find((target) => !target.includes('*') && !existsSync(target));
  if (missing === undefined) return;
  console.error(
    `${name} is not built: ${missing} is missing. Run \`npm run build\` at the root, or \`npm run release\`.`,
  );
  process.exit(1);
}

function replaceReadme() {
  const original = readFileSync(readme, 'utf8');
  const packed = packedReadme(original, folder, process.env.SYNOD_SOURCE_URL);
  mkdirSync(dirname(swap), { recursive: true });
  writeAtOnce(swap, JSON.stringify({ original, packed }));
  writeAtOnce(readme, packed);
}

/** Also after a packing that was interrupted, unless the README was edited since. */
function restoreReadme() {
  if (!existsSync(swap)) return;
  /** @type {{ original: string, packed: string }} */
  const { original, packed } = JSON.parse(readFileSync(swap, 'utf8'));
  if (readFileSync(readme, 'utf8') === packed) writeAtOnce(readme, original);
  rmSync(swap, { force: true });
}

/**
 * @param {string} file
 * @param {string} text
 */
function writeAtOnce(file, text) {
  const draft = `${swap}.${process.pid}`;
  writeFileSync(draft, text);
  renameSync(draft, file);
}
