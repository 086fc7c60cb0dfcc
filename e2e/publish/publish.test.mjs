// `npm run release` in a clean clone, against a registry on loopback. That registry has no uplink, so nothing leaves the machine.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, request } from 'node:http';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, jest, test } from '@jest/globals';
import { freePorts } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { Pty } from '@synod/pty';
import { repository } from '../../tools/build/shipped.mjs';
import { exampleIn, onFreePorts } from '../../tools/docs/example-on-free-ports.mjs';
import { registryCertificates } from '../support/checkouts.mjs';
import {
  binOf,
  cleanClone,
  expectStatedSize,
  installTimeoutMs,
  npmInstall,
  packagesOf,
  run,
  scratch,
} from '../support/installed-package.mjs';

jest.setTimeout(installTimeoutMs);

const version = '9.8.7';
const sourceUrl = 'https://example.org/owner/synod/blob/v9.8.7';
const manifests = ['packages', 'apps'].flatMap((parent) =>
  readdirSync(join(repository, parent)).map((folder) => readJson(join(repository, parent, folder, 'package.json'))),
);

let verdaccio;
let registry;
let clone;

beforeAll(async () => {
  const [port] = await freePorts(1);
  registry = `http://127.0.0.1:${port}/`;
  await startVerdaccio(port);
  clone = await cleanClone();
  // npm publishes nothing without a token, and this registry takes any.
  writeFileSync(join(clone, '.npmrc'), `\n//127.0.0.1:${port}/:_authToken=none\n`, { flag: 'a' });
  await release();
});

afterAll(async () => {
  if (verdaccio?.kill()) await once(verdaccio, 'exit');
});

test('every public package is published in the new version, and no private one', async () => {
  const expected = {};
  const published = {};
  for (const manifest of manifests) {
    expected[manifest.name] = manifest.private ? undefined : version;
    const answer = await (await fetch(registry + manifest.name.replace('/', '%2f'))).json();
    published[manifest.name] = answer['dist-tags']?.latest;
  }
  expect(published).toEqual(expected);
  expect(published).toMatchObject({ '@synod/kv': version, '@synod/pty': undefined });
});

test('each published package names its repository and its folder, as trusted publishing requires', async () => {
  for (const { name } of manifests.filter((manifest) => !manifest.private)) {
    const { versions } = await (await fetch(registry + name.replace('/', '%2f'))).json();
    const { url, directory } = versions[version].repository;
    expect([url, readJson(join(repository, directory, 'package.json')).name]).toEqual([
      'git+https://example.org/owner/synod.git',
      name,
    ]);
  }
});

test('the clone is left with new versions and no other change', async () => {
  const changed = (await run('git', ['diff', '--name-only'], clone)).trim().split('\n');
  expect(changed.filter((file) => !/package(-lock)?\.json$|\/build-info\.ts$|^\.npmrc$/.test(file))).toEqual([]);
  expect(readJson(join(clone, 'package.json')).version).toBe(version);
  await run('npm', ['ci', '--dry-run', '--ignore-scripts'], clone);
});

test('the same command can be run again, as after an interruption', async () => {
  expect(await release()).toContain(`Published ${version}`);
});

test.each(['@synod/kv', '@synod/replica', '@synod/client', '@synod/cli'])(
  '%s, installed alone, runs the program of its README, whose links work',
  async (name) => {
    const project = await install(name);
    const readme = join(project, 'node_modules', name, 'README.md');
    writeFileSync(join(project, 'example.ts'), await onFreePorts(exampleIn(readme)));
    await run(join(binOf(repository), 'esbuild'), ['example.ts', '--outfile=example.js'], project);
    expect(await run('node', ['example.js'], project)).not.toBe('');

    const prose = readFileSync(readme, 'utf8').replaceAll(/^```.*?^```/gms, '');
    const links = [...prose.matchAll(/\]\(([^#)][^)]*)\)/g)].map(([, target]) => target);
    const files = links
      .filter((link) => link.startsWith(sourceUrl))
      .map((link) => link.slice(sourceUrl.length).split('#')[0]);
    expect(links.filter((link) => !/^https?:/.test(link))).toEqual([]);
    expect(files).not.toEqual([]);
    expect(files.filter((file) => !existsSync(join(repository, file)))).toEqual([]);
  },
);

test('the command, installed alone, has the version, plays the example and writes the playground', async () => {
  const project = await install('@synod/cli');
  const synod = (...args) => run(join(binOf(project), 'synod'), args, project);
  expect(await synod('--version')).toContain(version);
  const reported = "require('@synod/kernel/internal/build-info').ownBuild().version";
  expect(await run('node', ['--print', reported], project)).toContain(version);
  expect(JSON.parse(await synod('run', '--json')).sets.length).toBeGreaterThan(0);
  await synod('playground', '--out', 'page.html');
  expect(readFileSync(join(project, 'page.html'), 'utf8')).toContain('<title>Synod playground</title>');
});

test('@synod/kv brings no terminal UI, ledger or CSV parser, and has the size that the manual states', async () => {
  const project = await install('@synod/kv');
  const installed = packagesOf(project);
  expect(installed).toContain('@synod/replica');
  expect(installed.filter((name) => /^(@synod\/(tui|ledger|cli|lab)|ink|react|csv-parse)$/.test(name))).toEqual([]);
  expectStatedSize(project, '@synod/kv');
});

test('where the registry wants a second factor, a release fails without a terminal, and npm asks for it on one', async () => {
  const published = [];
  const guard = createServer((incoming, answer) => {
    const isWrite = incoming.method === 'PUT';
    if (isWrite && incoming.headers['npm-otp'] !== '123456') {
      incoming.resume().on('end', () => answer.writeHead(401, { 'www-authenticate': 'OTP' }).end('{}'));
      return;
    }
    if (isWrite) published.push(decodeURIComponent(incoming.url.slice(1)));
    const forwarded = request(new URL(incoming.url, registry), { method: incoming.method, headers: incoming.headers });
    forwarded.on('response', (response) => response.pipe(answer.writeHead(response.statusCode, response.headers)));
    incoming.pipe(forwarded);
  }).listen(0, '127.0.0.1');
  await once(guard, 'listening');
  const address = `//127.0.0.1:${guard.address().port}/`;
  writeFileSync(join(clone, '.npmrc'), `${address}:_authToken=none\n`, { flag: 'a' });
  const args = ['run', 'release', '--', '9.8.8-beta.1', '--registry', `http:${address}`];
  const count = manifests.filter((manifest) => !manifest.private).length;
  let terminal;
  try {
    await expect(run('npm', args, clone)).rejects.toThrow(/EOTP.*was not published/s);
    terminal = new Pty('npm', args, { columns: 120, rows: 2_000, directory: clone, env: registryCertificates });
    for (let asked = 1; asked <= count; asked++) {
      await terminal.until((screen) => screen.filter((line) => line.includes('Enter OTP:')).length >= asked);
      terminal.press('123456\r');
    }
    expect(await terminal.exit).toMatchObject({ exitCode: 0 });
  } finally {
    terminal?.kill();
    guard.close().closeAllConnections();
  }
  const tooEarly = (name, index) => {
    const needed = Object.keys(manifests.find((manifest) => manifest.name === name).dependencies ?? {});
    return needed.some((other) => published.indexOf(other) > index);
  };
  expect([new Set(published).size, published.filter(tooEarly)]).toEqual([count, []]);
});

async function startVerdaccio(port) {
  const home = await npmInstall(['verdaccio@6.10.4']);
  const config = {
    storage: join(scratch, 'registry'),
    packages: { '@synod/*': { access: '$all', publish: '$all' } },
    max_body_size: '50mb',
    web: { enable: false },
    log: { type: 'stdout', level: 'error' },
  };
  writeFileSync(join(home, 'config.yaml'), JSON.stringify(config));
  const args = ['--config', 'config.yaml', '--listen', `127.0.0.1:${port}`];
  verdaccio = spawn(join(binOf(home), 'verdaccio'), args, { cwd: home, stdio: ['ignore', 'inherit', 'inherit'] });
  await until(async () => (await fetch(`${registry}-/ping`)).ok, 'the registry answers', { ignoreErrors: true });
}

function release() {
  const args = [version, '--registry', registry, '--source-url', sourceUrl];
  return run('npm', ['run', 'release', '--', ...args], clone);
}

/** Only the scope comes from the registry on loopback. */
function install(name) {
  return npmInstall([name, `--@synod:registry=${registry}`]);
}

function readJson(file) {
  return JSON.parse(readFileSync(file, 'utf8'));
}
