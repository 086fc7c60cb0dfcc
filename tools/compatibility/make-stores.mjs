// node tools/compatibility/make-stores.mjs CHECKOUT NAME [SYSTEM-HISTORY...]
// Writes stores/NAME: data directories of whole clusters that the built CHECKOUT wrote, and what it read from them.
import { mkdirSync } from 'node:fs';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { systems } from './systems.mjs';
import { historiesOf, writeFixture } from './write-fixture.mjs';

const [checkout, name, ...wanted] = process.argv.slice(2);
if (!checkout || !name) throw new Error('usage: make-stores.mjs CHECKOUT NAME [SYSTEM-HISTORY...]');
const folder = fileURLToPath(new URL(`stores/${name}`, import.meta.url));
mkdirSync(folder); // fails if it exists: fixtures are never rewritten

for (const system of Object.keys(systems)) {
  for (const history of historiesOf(system)) {
    if (wanted.length > 0 && !wanted.includes(`${system}-${history}`)) continue;
    await writeFixture({ checkout: resolve(checkout), system, history, folder });
  }
}
