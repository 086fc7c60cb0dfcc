// Metrics of the whole process, read at each scrape. The Prometheus client's default metrics would also start a timer
// and an observer of the garbage collector, which run between scrapes.
import { readdirSync, readFileSync } from 'node:fs';
import { ownBuild } from '@synod/kernel/internal/build-info';
import type { MetricFamily } from '@synod/metrics';

let isEnabled = false;

/**
 * Adds the `process_*` metrics to `/metrics`. Call it only in a program that runs nothing but its server, because one
 * that embeds a server may export these names itself.
 */
export function enableProcessMetrics(): void {
  isEnabled = true;
}

export function buildMetric(): MetricFamily {
  const { version, runtime, runtimeVersion } = ownBuild();
  return {
    name: 'synod_build_info',
    help: 'Always 1; the labels name the versions of Synod and of its runtime',
    type: 'gauge',
    values: [{ labels: { version, runtime, runtime_version: runtimeVersion }, value: 1 }],
  };
}

/** Prometheus's standard metrics of a process, if they are enabled. */
export function processMetrics(): MetricFamily[] {
  if (!isEnabled) return [];
  const { user, system } = process.cpuUsage();
  return [
    ...metric('process_cpu_seconds_total', 'User and system CPU time', () => (user + system) / 1e6),
    ...metric('process_cpu_user_seconds_total', 'User CPU time', () => user / 1e6),
    ...metric('process_cpu_system_seconds_total', 'System CPU time', () => system / 1e6),
    ...metric('process_resident_memory_bytes', 'Resident memory', () => process.memoryUsage.rss()),
    ...metric('process_virtual_memory_bytes', 'Virtual memory', () => numberInProc('status', 'VmSize:') * 1024),
    ...metric('process_open_fds', 'Open file descriptors', countDescriptors),
    ...metric('process_max_fds', 'The limit of open file descriptors', () => numberInProc('limits', 'Max open files')),
    ...metric('process_start_time_seconds', 'Unix time of the start', () => performance.timeOrigin / 1000),
  ];
}

/**
 * Builds one metric, or none if its value cannot be read, as on a system without `/proc`, or when no file descriptor is
 * free.
 */
function metric(name: string, help: string, read: () => number): MetricFamily[] {
  try {
    const value = read();
    if (Number.isNaN(value)) return [];
    return [{ name, help, type: name.endsWith('_total') ? 'counter' : 'gauge', values: [{ value }] }];
  } catch {
    return [];
  }
}

/**
 * Returns the number after `label` in a file of `/proc/self`. The read is synchronous, because `/proc` is in memory,
 * whereas the thread pool may be waiting for a hung disk.
 */
function numberInProc(file: string, label: string): number {
  const text = readFileSync(`/proc/self/${file}`, 'utf8');
  return Number(new RegExp(`^${label}\\s+(\\d+)`, 'm').exec(text)?.[1]);
}

function countDescriptors(): number {
  // Subtract the descriptor that `readdirSync` itself has open.
  return readdirSync('/proc/self/fd').length - 1;
}
