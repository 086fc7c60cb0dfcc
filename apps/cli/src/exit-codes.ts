import { Help } from 'commander';
import type { SynodError } from '@synod/kernel';
import type { Judgement } from '@synod/lab/internal/check';
import type { Failure } from './failure.js';

/** The exit codes of `synod`. Their meanings are defined only in this file. */
export const exitCodes = { done: 0, failed: 1, usage: 2, refused: 3, unknown: 4, unreachable: 5 } as const;

export type ExitCode = (typeof exitCodes)[keyof typeof exitCodes];

const meanings: readonly [ExitCode, string][] = [
  [exitCodes.done, 'success, even if transfers are pending or were rejected'],
  [exitCodes.failed, 'the command failed, a check found a violation, or an acknowledged write was lost'],
  [exitCodes.usage, 'invalid flag, configuration or file; nothing was started'],
  [exitCodes.refused, 'the request was refused and had no effect'],
  [
    exitCodes.unknown,
    'outcome unknown: the request may have taken effect or still may, or a check hit its search limit',
  ],
  [exitCodes.unreachable, 'no server or no majority responded in time; the request had no effect'],
];

/** The table of exit codes, for `--help`. */
export function exitCodeHelp(): string {
  const help = new Help();
  const rows = meanings.map(([code, meaning]) => help.formatItem(String(code), 1, meaning, help));
  return ['', 'Exit codes:', ...rows].join('\n');
}

/** The exit code of a command with many steps. Some may have taken effect, so `definite` does not matter. */
export function exitCodeOf({ code }: Failure): ExitCode {
  return code === 'config' || code === 'invalid_argument' ? exitCodes.usage : exitCodes.failed;
}

/** The exit code of a failed single request. It distinguishes refused, unreachable and outcome unknown. */
export function exitCodeOfRequest(error: SynodError): ExitCode {
  if (!error.definite) return exitCodes.unknown;
  switch (error.code) {
    case 'unavailable':
    case 'not_ready':
    case 'no_quorum':
    case 'deadline':
      return exitCodes.unreachable;
    case 'unknown_server':
    case 'unknown_account':
    case 'wrong_home':
    case 'unknown_key':
    case 'unknown_token':
    case 'unauthorised':
    case 'permission_denied':
    case 'exists':
    case 'dropped':
    case 'never_written':
    case 'id_conflict':
    case 'unknown_lease':
    case 'compacted':
    case 'refused':
    case 'resource_exhausted':
    case 'diverged':
      return exitCodes.refused;
    case 'config':
    case 'invalid_argument':
    case 'disk_lost':
    case 'disk_cut':
    case 'replaced':
    case 'removed':
    case 'corrupt':
    case 'storage_failed':
    case 'lock_lost':
    case 'cancelled':
    case 'internal':
      return exitCodeOf(error);
  }
}

/** The exit code of a command that checks a history. */
export function exitCodeOfJudgement({ verdict, tags }: Pick<Judgement, 'verdict' | 'tags'>): ExitCode {
  if (verdict === 'violated' || tags.violated.length > 0) return exitCodes.failed;
  return verdict === 'unknown' ? exitCodes.unknown : exitCodes.done;
}
