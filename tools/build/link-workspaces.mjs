// The target `build` of the root package. It lets the programs in a clone import `synod/<name>`, as those of a project
// that has installed it do.
import { join } from 'node:path';
import { writeEntryFiles } from './entry-files.mjs';
import { repository } from './shipped.mjs';
import { removeSync } from './remove-sync.mjs';

const dist = join(repository, 'dist');
// The copies that `npm pack` has left would hide the new build.
removeSync(dist);
writeEntryFiles(dist);
