// `npm run new-package -- NAME`: an Nx generator that adds a private package with one function and its test.
const { execSync } = require('node:child_process');

/**
 * @param {import('nx/src/generators/tree').Tree} tree
 * @param {{ name: string }} options
 */
module.exports = function addPackage(tree, { name }) {
  const taken = [`packages/${name}`, `apps/${name}`].find((folder) => tree.exists(`${folder}/package.json`));
  if (taken !== undefined) throw new Error(`${taken} exists already`);
  const read = (/** @type {string} */ path) => tree.read(path, 'utf8') ?? '';

  // What all packages have in common is taken from the kernel.
  const kernel = JSON.parse(read('packages/kernel/package.json'));
  const manifest = {
    name: `@synod/${name}`,
    version: kernel.version,
    private: true,
    license: kernel.license,
    author: kernel.author,
    type: 'module',
    engines: kernel.engines,
    publishConfig: kernel.publishConfig,
    exports: { '.': kernel.exports['.'], './package.json': './package.json' },
    files: ['dist', 'docs', 'src', '!**/*.test.*'],
    sideEffects: false,
    scripts: { prepack: kernel.scripts.prepack, test: kernel.scripts.test },
    nx: kernel.nx,
  };
  const files = {
    'package.json': `${JSON.stringify(manifest, undefined, 2)}\n`,
    'tsconfig.json': '{ "extends": "../../tsconfig.base.json" }\n',
    'tsconfig.build.json': '{ "extends": "../../tsconfig.build.json" }\n',
    LICENSE: read('LICENSE'),
    'README.md': `# ${manifest.name}

\`\`\`ts
import { greet } from '${manifest.name}';

console.log(greet('Ann'));
\`\`\`
`,
    'src/index.ts': `export function greet(name: string): string {
  return \`Hello, \${name}\`;
}
`,
    'src/index.test.ts': `import { expect, test } from '@jest/globals';
import { greet } from './index.js';

test('a greeting names the person', () => {
  expect(greet('Ann')).toBe('Hello, Ann');
});
`,
  };
  for (const [path, text] of Object.entries(files)) tree.write(`packages/${name}/${path}`, text);

  // Nx calls this after it has written the files. npm links the workspace, and adds it to the lock file.
  return () => execSync('npm install', { cwd: tree.root, stdio: 'inherit' });
};
