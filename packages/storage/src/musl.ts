// Keeps binaries that were built for glibc out of a process that runs on musl, where they may load and crash later.
import { existsSync, readFileSync } from 'node:fs';

/** Whether Alpine's release file exists. The loaders of both native addons detect musl only by this file. */
export function hasAlpineMarker(): boolean {
  return existsSync('/etc/alpine-release');
}

let runsOnMusl: boolean | undefined;

/** Whether the C library of this process is musl. */
export function isMusl(): boolean {
  runsOnMusl ??= process.platform === 'linux' && (hasMappedMusl() || (hasAlpineMarker() && !reportsGlibc()));
  return runsOnMusl;
}

function hasMappedMusl(): boolean {
  try {
    return readFileSync('/proc/self/maps', 'latin1').includes('/ld-musl-');
  } catch {
    return false;
  }
}

/**
 * Whether Node's diagnostic report names a glibc version. This is the last resort, because a report is slow and may do
 * DNS lookups.
 */
function reportsGlibc(): boolean {
  const report = process.report?.getReport() as { readonly header?: { readonly glibcVersionRuntime?: string } };
  return report?.header?.glibcVersionRuntime !== undefined;
}

/**
 * Runs `load`, and makes it fail if it would load a binary that the package `name` ships for glibc. One that was compiled on
 * this system passes. The loader of a package does not tell which file it has chosen, until it passes that to `dlopen`.
 */
export async function withoutGlibcBinaries<T>(name: string, load: () => Promise<T>): Promise<T> {
  // oxlint-disable-next-line typescript/unbound-method -- it is called with its `this`, and put back
  const { dlopen } = process;
  const guard: typeof dlopen = (...call) => {
    const [, file] = call;
    const isShipped = file.includes('/prebuilds/') && file.includes(name);
    if (isShipped && !file.endsWith('.musl.node')) throw new GlibcBinary(file);
    dlopen.apply(process, call);
  };
  process.dlopen = guard;
  try {
    return await load();
  } finally {
    if (process.dlopen === guard) process.dlopen = dlopen;
  }
}

export class GlibcBinary extends Error {
  constructor(file: string) {
    super(`${file} was built for glibc`);
  }
}
