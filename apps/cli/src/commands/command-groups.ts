import type { Command } from 'commander';
import type { ExitCode } from '../exit-codes.js';

/** Adds commands to the program. A command calls `end` to set an exit code other than 0. */
type AddCommands = (program: Command, end: (code: ExitCode) => void) => void;

/**
 * All commands, in the order of `--help`. Each group is loaded on demand, because loading all of them takes longer than
 * most commands run.
 */
export const commandGroups: readonly {
  readonly names: readonly string[];
  readonly load: () => Promise<AddCommands>;
}[] = [
  { names: ['up'], load: async () => (await import('./up.js')).addUp },
  { names: ['tui'], load: async () => (await import('./tui.js')).addTui },
  { names: ['run'], load: async () => (await import('./run.js')).addRun },
  { names: ['playground'], load: async () => (await import('./playground.js')).addPlayground },
  { names: ['check'], load: async () => (await import('./check.js')).addCheck },
  { names: ['record'], load: async () => (await import('./record.js')).addRecord },
  { names: ['torture'], load: async () => (await import('./torture.js')).addTorture },
  { names: ['simulate'], load: async () => (await import('./simulate.js')).addSimulate },
  { names: ['replay'], load: async () => (await import('./replay.js')).addReplay },
  { names: ['bench'], load: async () => (await import('./bench.js')).addBench },
  { names: ['account', 'transfer'], load: async () => (await import('./account.js')).addAccount },
  { names: ['token'], load: async () => (await import('./token.js')).addToken },
  { names: ['get', 'put', 'delete'], load: async () => (await import('./register.js')).addRegister },
  { names: ['watch'], load: async () => (await import('./watch.js')).addWatch },
  { names: ['kv'], load: async () => (await import('./kv.js')).addKv },
  { names: ['silence', 'unsilence'], load: async () => (await import('./silence.js')).addSilence },
  { names: ['status'], load: async () => (await import('./status.js')).addStatus },
  { names: ['cluster'], load: async () => (await import('./cluster.js')).addCluster },
  { names: ['backup', 'restore', 'recover', 'verify'], load: async () => (await import('./backup.js')).addBackup },
  { names: ['init', 'certs'], load: async () => (await import('./certs.js')).addCerts },
];
