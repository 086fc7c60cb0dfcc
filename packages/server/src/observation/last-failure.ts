import { open, stat } from 'node:fs/promises';

/** How much of the log's end is searched. That is enough, because a server logs nothing after its failure. */
const tailBytes = 64 * 1024;

interface LogLine {
  readonly kind?: unknown;
  readonly msg?: unknown;
}

/**
 * The message of the last `fatal` line near the end of a log. Returns undefined if there is none, a server has started
 * since, or the log cannot be read.
 */
export async function lastFailureIn(logFile: string): Promise<string | undefined> {
  const tail = await tailOf(logFile).catch(() => '');
  const lines = tail.split('\n').map(parseLine);
  const last = lines.findLast(({ kind }) => kind === 'fatal' || kind === 'server-started');
  return last?.kind === 'fatal' ? String(last.msg) : undefined;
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
