// The server of grpc-js keeps the timeout of a call in 32 bits of milliseconds. One of 25 days or more wraps around, and
// most often ends the call at once. So such a timeout is removed before grpc-js reads it, and the client alone enforces it.
import type { IncomingHttpHeaders } from 'node:http2';
import type { Server as Listener } from 'node:net';

const header = 'grpc-timeout';
const longestMs = 2 ** 31 - 1;
const unitsMs: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1_000, m: 1, u: 1e-3, n: 1e-6 };
/** The protocol allows eight digits. Clients that round up send nine, of which grpc-js would read the last eight. */
const mostDigits = 8;

/** Makes an HTTP/2 listener of grpc-js serve calls with a deadline of any length. */
export function acceptLongDeadlines(listener: Listener): void {
  listener.prependListener('stream', (_stream: unknown, headers: IncomingHttpHeaders) => {
    const timeout = headers[header];
    if (typeof timeout !== 'string') return;
    const safe = safeTimeout(timeout);
    if (safe === undefined) delete headers[header];
    else headers[header] = safe;
  });
}

/**
 * Returns the same timeout in a form that grpc-js reads correctly, or undefined if it is too long for any form. A
 * malformed timeout is returned unchanged, because grpc-js refuses it.
 */
function safeTimeout(timeout: string): string | undefined {
  const [, digits, unit] = /^(\d+)\s*([HMSmun])$/.exec(timeout) ?? [];
  if (digits === undefined || unit === undefined) return timeout;
  const ms = Number(digits) * unitsMs[unit]!;
  if (ms > longestMs) return undefined;
  if (digits.length <= mostDigits) return timeout;
  const inMs = String(Math.ceil(ms));
  return inMs.length <= mostDigits ? `${inMs}m` : `${Math.floor(ms / 1_000)}S`;
}
