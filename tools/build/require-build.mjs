// The `prepack` script of a workspace, which runs in its folder: it refuses to pack a package without its code.
import { existsSync, readFileSync } from 'node:fs';

/** @type {{ name: string, exports: Record<string, string | { default: string }> }} */
const { name, exports } = JSON.parse(readFileSync('package.json', 'utf8'));
const targets = Object.values(exports).map((target) => (typeof target === 'string' ? target : target.default));
const missing = targets.find((target) => !target.includes('*') && !existsSync(target));
if (missing !== undefined) {
  console.error(`${name} is not built: ${missing} is missing. Run \`npm run build\` at the root.`);
  process.exit(1);
}
console.error(`${name} is packed as it is in the checkout. \`npm run stage\` makes the copy that users should get.`);
