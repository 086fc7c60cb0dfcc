// Which software a server runs, so that an operator can confirm an upgrade.

/** That of package.json, which a bundle cannot read. `npm run release` rewrites this line. */
const synodVersion = '0.15.0';

/** The release of Synod that a server runs, and what it runs on. */
export interface BuildInfo {
  /** Synod's version, such as `0.7.0`. */
  readonly version: string;
  /** `node`, `bun` or `deno`. */
  readonly runtime: string;
  /** Such as `24.1.0`. */
  readonly runtimeVersion: string;
}

/** Stands for a server that responds without naming its build, as the releases up to 0.6.0 do. */
export const olderBuild = { version: 'older' } as const;

/** What the response of a server shows of its build. */
export type SeenBuild = BuildInfo | typeof olderBuild;

/** The build of this process. */
export function ownBuild(versions: NodeJS.Dict<string> = process.versions): BuildInfo {
  // Bun and Deno also give a version of Node, which they only imitate.
  const runtime = ['bun', 'deno'].find((name) => versions[name] !== undefined) ?? 'node';
  return { version: synodVersion, runtime, runtimeVersion: versions[runtime] ?? 'unknown' };
}

/** Such as `node 24.1.0`; undefined if the server has not named it. */
export function runtimeText(build: SeenBuild | undefined): string | undefined {
  return build && 'runtime' in build ? `${build.runtime} ${build.runtimeVersion}` : undefined;
}

/** Such as `Synod 0.7.0 on node 24.1.0`. */
export function buildText(build: SeenBuild): string {
  return 'runtime' in build ? `Synod ${build.version} on ${runtimeText(build)}` : 'Synod 0.6.0 or older';
}
