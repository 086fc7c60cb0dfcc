// `npm run stage`: copies each public workspace to .nx/packages, as it is published. `npm pack ./.nx/packages/kv` makes
// a tarball of one. A copy has the pages that it cites, and its declarations lack the members that are marked `@internal`.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { cp } from 'node:fs/promises';
import { basename, dirname, join, posix, relative, sep } from 'node:path';
import { withoutInternalMembers } from './packed-declarations.mjs';
import { packedPagesOfWorkspace } from './packed-pages.mjs';
import { filesAt, repository, shippedWorkspaces, stagedFolderOf } from './shipped.mjs';
import { removeSync } from './remove-sync.mjs';

for (const { folder, manifest } of shippedWorkspaces()) {
  const source = relative(repository, folder).replaceAll(sep, '/');
  const staged = stagedFolderOf(folder);
  removeSync(staged);
  // npm selects among these by the manifest's `files`.
  await cp(folder, staged, { recursive: true, filter: (path) => basename(path) !== 'node_modules' });

  const texts = packedPagesOfWorkspace(source);
  for (const path of filesAt(`${source}/dist`).filter((file) => file.endsWith('.d.ts'))) {
    texts.set(path, withoutInternalMembers(readFileSync(join(repository, path), 'utf8')));
  }
  // Scripts and targets work only in the repository.
  const published = { ...manifest, scripts: undefined, nx: undefined };
  texts.set(`${source}/package.json`, `${JSON.stringify(published, undefined, 2)}\n`);

  for (const [path, text] of texts) {
    const file = join(staged, posix.relative(source, path));
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text);
  }
}
