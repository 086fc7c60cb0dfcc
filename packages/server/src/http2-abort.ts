import { compareNatural } from '@synod/kernel';
import { ownBuild } from '@synod/kernel/internal/build-info';
import type { GrpcHost } from '@synod/rpc/server';
import type { EventLog } from './observation/event-log.js';

/** The first version of Node's HTTP/2 library that is free of CVE-2026-27135. */
const fixedNghttp2 = '1.68.1';

/** Logs `node-vulnerable` if other machines can reach a port through which they could abort this process. */
export function warnOfHttp2Abort(
  host: Pick<GrpcHost, 'address' | 'isLoopback'>,
  events: Pick<EventLog, 'add'>,
  versions: NodeJS.Dict<string> = process.versions,
): void {
  const { node, nghttp2 } = versions;
  // Check only Node itself. Another runtime may imitate Node's `process.versions` without using that library.
  if (ownBuild(versions).runtime !== 'node' || nghttp2 === undefined) return;
  if (compareNatural(nghttp2, fixedNghttp2) >= 0 || host.isLoopback) return;
  const message =
    `listening on ${host.address} with Node ${node}, whose nghttp2 ${nghttp2} lets malformed HTTP/2 frames abort the ` +
    `process (CVE-2026-27135). Use a Node with nghttp2 ${fixedNghttp2} or newer, such as the latest Node 26, or let ` +
    'only trusted hosts reach its ports';
  events.add('warn', 'node-vulnerable', message, { nghttp2 });
}
