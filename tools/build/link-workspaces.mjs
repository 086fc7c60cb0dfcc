// The target `build` of the root package. It lets the programs in a clone import `synod/<name>`, as those of a project
// that has installed it do.
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { writeEntryFiles } from './entry-files.mjs';
import { repository } from './shipped.mjs';

const dist = join(repository, 'dist');
// The copies that `npm pack` has left would hide the new build.
rmSync(dist, { recursive: true, force: true });
writeEntryFiles(dist);
