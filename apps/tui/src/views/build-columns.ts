import { runtimeText, type SeenBuild } from '@synod/kernel/internal/build-info';
import { line, type Line } from '../layout/line.js';
import type { Column } from '../layout/table.js';

/** The last columns of a table of servers, if any server's build is known. A narrow screen drops them first. */
export function buildColumns(servers: readonly { readonly build?: SeenBuild | undefined }[]): Column[] {
  if (servers.every(({ build }) => build === undefined)) return [];
  return [
    { title: 'synod', priority: 8, max: 20 },
    { title: 'runtime', priority: 9, max: 20 },
  ];
}

export function buildCells(build: SeenBuild | undefined): Line[] {
  return [line(build?.version ?? 'unknown'), line(runtimeText(build) ?? 'unknown')];
}
