import { readFileSync } from 'node:fs';

/** What a process has used so far. */
export interface ProcessUsage {
  readonly cpuSeconds: number;
  /** Peak resident memory. */
  readonly peakBytes: number;
}

/** `USER_HZ`: `/proc` reports times in hundredths of a second, whatever the kernel's own tick rate. */
const ticksPerSecond = 100;
/** Field indexes in `/proc/<pid>/stat`, counted after the command name, which may contain spaces: proc(5). */
const userTime = 11;
const systemTime = 12;

/** Returns undefined on a system without `/proc`, or if the process is gone. */
export function usageOf(pid: number): ProcessUsage | undefined {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    const cpuSeconds = (Number(fields[userTime]) + Number(fields[systemTime])) / ticksPerSecond;
    const kibibytes = /^VmHWM:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1];
    return { cpuSeconds, peakBytes: Number(kibibytes ?? 0) * 1024 };
  } catch {
    return undefined;
  }
}
