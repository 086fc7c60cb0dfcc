// The `prepack` and `postpack` scripts of a package: `node pack-hooks.mjs before` and `after`, in its folder. They refuse
// to pack a workspace without its code, and give the tarball its own versions of pages and declarations.
import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { relative, sep } from 'node:path';
import { packedPagesOfRoot, packedPagesOfWorkspace } from './packed-pages.mjs';
import { replaceFiles, restoreFiles } from './replaced-files.mjs';
import { repository } from './shipped.mjs';

const folder = relative(repository, realpathSync('.')).replaceAll(sep, '/');

// Also before packing, because the last one may have been interrupted.
restoreFiles(folder);
if (process.argv[2] === 'before') replaceFiles(folder, await packedFiles());

async function packedFiles() {
  // The root package builds itself, and has copies of the declarations.
  if (folder === '') return packedPagesOfRoot();
  requireBuild();
  // Imported only now, because a clone that is not built may lack TypeScript.
  const { packedDeclarations } = await import('./packed-declarations.mjs');
  return new Map([...packedPagesOfWorkspace(folder), ...packedDeclarations(folder)]);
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
