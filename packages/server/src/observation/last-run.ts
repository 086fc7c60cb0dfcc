// Reads from the end of a server's log how its last run has ended.
import { open, stat } from 'node:fs/promises';

/** How much of the log's end is searched. That is enough, because a server logs nothing after its end. */
const tailBytes = 64 * 1024;

interface LogLine {
  readonly kind?: unknown;
  readonly msg?: unknown;
  readonly owner?: unknown;
  readonly host?: unknown;
}

/**
 * - `unknown`: the log cannot be read, or shows no run.
 * - `stopped`: the server has stopped in order.
 * - `failed`: it has logged this `fatal` message.
 * - `unfinished`: it has started, and still runs or was killed. The owner of a shared store names its process and host.
 */
export type LastRun =
  | { readonly kind: 'unknown' | 'stopped' }
  | { readonly kind: 'failed'; readonly message: string }
  | { readonly kind: 'unfinished'; readonly pid?: number | undefined; readonly host?: string | undefined };

const milestones: readonly unknown[] = ['server-started', 'server-stopped', 'fatal'];

export async function lastRunIn(logFile: string): Promise<LastRun> {
  const tail = await tailOf(logFile).catch(() => '');
  const lines = tail.split('\n').map(parseLine);
  const last = lines.findLast(({ kind }) => milestones.includes(kind));
  if (last?.kind === 'fatal') return { kind: 'failed', message: String(last.msg) };
  if (last?.kind === 'server-stopped') return { kind: 'stopped' };
  // The start of a long run may lie before the part that was read.
  if (!lines.some(({ kind }) => kind !== undefined)) return { kind: 'unknown' };
  const start = lines.findLast(({ kind }) => kind === 'store-shared' || kind === 'server-starting');
  const host = typeof start?.host === 'string' ? start.host : undefined;
  return { kind: 'unfinished', host, pid: host === undefined ? undefined : Number(start!.owner) };
}

async function tailOf(path: string): Promise<string> {
  // The log may be a link to a pipe, whose read would never end.
  if (!(await stat(path)).isFile()) return '';
  const file = await open(path);
  try {
    const { size } = await file.stat();
    const { buffer, bytesRead } = await file.read(Buffer.alloc(tailBytes), 0, tailBytes, Math.max(0, size - tailBytes));
    return buffer.toString('utf8', 0, bytesRead);
  } finally {
    await file.close();
  }
}

function parseLine(line: string): LogLine {
  try {
    return (JSON.parse(line) as LogLine | null) ?? {};
  } catch {
    // Ignore incomplete lines. The tail may begin in the middle of a line, and a full disk may have cut off the last
    // one.
    return {};
  }
}
