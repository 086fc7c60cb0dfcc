// Builds the page of `synod playground`: one HTML file with its script, its styles and the licences of what it bundles.
import { createHash } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { build } from 'esbuild';
import { bundleScript, sources } from './playground-script.mjs';
import { repository } from './shipped.mjs';

const target = join(repository, 'apps', 'playground', 'dist', 'playground.html');

const script = await bundleScript(join(sources, 'main.tsx'));
const style = await build({
  stdin: {
    contents: '@import "./page.css"; @import "./drawings.css";',
    loader: 'css',
    resolveDir: join(sources, 'ui'),
  },
  bundle: true,
  minify: true,
  write: false,
});

const [output] = Object.values(script.metafile.outputs);
const code = script.outputFiles[0]?.text;
if (!output || code === undefined) throw new Error('esbuild has built no script');
const needed = output.imports.map(({ path }) => path);
if (needed.length > 0) throw new Error(`the playground needs what a browser lacks: ${needed.join(', ')}`);
// esbuild escapes `</script`. After this sequence, an HTML parser may still miss the end of the script.
if (code.includes('<!--')) throw new Error('the script of the playground contains "<!--"');

const bundled = Object.keys(output.inputs).filter((path) => output.inputs[path]?.bytesInOutput);
/** @type {Record<string, string>} */
const parts = {
  '{{hash}}': `sha256-${createHash('sha256').update(code).digest('base64')}`,
  '<!-- style -->': `<style>${style.outputFiles[0]?.text}</style>`,
  '<!-- script -->': `<script type="module">${code}</script>`,
  '<!-- licences -->': `<!--\n${licencesOf(bundled).replaceAll(/--!?>/g, '')}\n-->`,
};
const page = readFileSync(join(sources, 'page.html'), 'utf8').replace(
  /\{\{hash}}|<!-- \w+ -->/g,
  (mark) => parts[mark] ?? mark,
);

mkdirSync(dirname(target), { recursive: true });
writeFileSync(target, page);

/**
 * Synod's own licence, and that of each package to which one of these files belongs.
 *
 * @param {string[]} files relative to the repository
 */
function licencesOf(files) {
  const folders = new Set(files.flatMap((file) => /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(file)?.[0] ?? []));
  const texts = ['.', ...[...folders].sort()].map((folder) => {
    const path = join(repository, folder);
    const licence = readdirSync(path).find((name) => /^licen[cs]e/i.test(name));
    if (!licence) throw new Error(`${folder} is bundled, and has no licence file`);
    const name = folder === '.' ? 'Synod' : folder.replace(/^.*node_modules\//, '');
    return `${name}\n\n${readFileSync(join(path, licence), 'utf8').trim()}`;
  });
  return texts.join('\n\n\n');
}
