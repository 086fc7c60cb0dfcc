import { execFile, spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';

/** A program that still runs after this long is taken to be the browser itself. */
const startMs = 2_000;

/** A folder for temporary files that the default browser can read. One that is a snap, as on Ubuntu, has a /tmp of its own. */
export async function browsableTemporaryFolder(): Promise<string> {
  if (process.platform !== 'linux' || !hasDisplay()) return tmpdir();
  const asking = promisify(execFile)('xdg-settings', ['get', 'default-web-browser'], { timeout: startMs });
  const { stdout } = await asking.catch(() => ({ stdout: '' }));
  // The desktop file of a snap is named `<snap>_<application>.desktop`.
  const snap = /^([a-z\d-]+)_/.exec(stdout)?.[1];
  if (snap === undefined) return tmpdir();
  const folder = join(homedir(), 'snap', snap, 'common');
  return existsSync(folder) ? folder : tmpdir();
}

/** Opens a file in the browser, which outlives this process. Resolves to the reason if that has failed. */
export function openInBrowser(file: string): Promise<string | undefined> {
  const command = openerFor(file);
  if (!command) return Promise.resolve('there is no display');
  const [program, ...args] = command;
  return new Promise((resolve) => {
    const child = spawn(program, args, { stdio: 'ignore', detached: true });
    const timer = setTimeout(resolve, startMs, undefined);
    const end = (problem: string | undefined): void => {
      clearTimeout(timer);
      resolve(problem);
    };
    child.on('error', () => end(`${program} could not be started`));
    child.on('exit', (code) => end(code === 0 ? undefined : `${program} has failed`));
    child.unref();
  });
}

function openerFor(file: string): [program: string, ...args: string[]] | undefined {
  const { env, platform } = process;
  const { href } = pathToFileURL(file);
  const [chosen] = env.BROWSER?.split(delimiter) ?? [];
  if (chosen) return [chosen, href];
  if (platform === 'darwin') return ['open', file];
  if (platform === 'win32') return ['rundll32', 'url.dll,FileProtocolHandler', file];
  // A browser on Windows needs the path as Windows spells it, which wslview finds out.
  if (env.WSL_DISTRO_NAME) return ['wslview', file];
  // Without a display, xdg-open would start a text browser, which runs no script.
  return hasDisplay() ? ['xdg-open', href] : undefined;
}

function hasDisplay(): boolean {
  return Boolean(process.env.DISPLAY) || Boolean(process.env.WAYLAND_DISPLAY);
}
