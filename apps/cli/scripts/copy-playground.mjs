// The page of `synod playground` ships with the command, because apps/playground itself is not published.
import { copyFileSync } from 'node:fs';

const page = new URL('../../playground/dist/playground.html', import.meta.url);
copyFileSync(page, new URL('../dist/playground.html', import.meta.url));
