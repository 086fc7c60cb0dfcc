// The last step of a clone's build: lets its programs import `synod/<name>`, as those of a project that installed it do.
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { writeEntryFiles } from './entry-files.mjs';
import { repository } from './shipped.mjs';

const dist = join(repository, 'dist');
// The copies that `npm pack` has left would hide the new build.
rmSync(join(dist, 'node_modules'), { recursive: true, force: true });
writeEntryFiles(dist);
