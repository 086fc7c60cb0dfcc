import { SynodError } from '@synod/kernel';
import { DataDirectoryError } from '../data-directory.js';

/** The exit codes of a server process. */
export const exitCodes = {
  stopped: 0,
  /** Anything that has no code of its own, such as a broken invariant. */
  other: 1,
  /** A wrong flag or `cluster.yaml`, or an address that cannot be bound. */
  configuration: 2,
  /** The data directory is in use, belongs to another server or cluster, is damaged, or is on a failing disk. */
  dataDirectory: 3,
  /**
   * The peers have found that this server's data directory was emptied, swapped or rolled back, or the server was
   * replaced or removed.
   */
  diskLost: 4,
} as const;

export function exitCodeOf(error: unknown): number {
  if (error instanceof DataDirectoryError) return exitCodes.dataDirectory;
  switch (error instanceof SynodError ? error.code : undefined) {
    case 'config':
      return exitCodes.configuration;
    case 'corrupt':
    case 'storage_failed':
      return exitCodes.dataDirectory;
    case 'disk_lost':
    case 'disk_cut':
    case 'replaced':
    case 'removed':
      return exitCodes.diskLost;
    default:
      return exitCodes.other;
  }
}
