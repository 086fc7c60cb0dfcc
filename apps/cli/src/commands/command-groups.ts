import type { Command } from 'commander';
import type { ExitCode } from '../exit-codes.js';

/** Adds commands to the program. A command calls `end` to set an exit code other than 0. */
type AddCommands = (program: Command, end: (code: ExitCode) => void) => void;

/** The commands of one module, as `synod --help` lists them. */
export interface CommandGroup {
  readonly heading: string;
  readonly load: () => Promise<AddCommands>;
  readonly commands: readonly { readonly name: string; readonly usage: string; readonly description: string }[];
}

/** All commands, in the order of `--help`. Loading all their modules would take longer than most commands run. */
export const commandGroups: readonly CommandGroup[] = [
  {
    heading: 'Try it:',
    load: async () => (await import('./run/up.js')).addUp,
    commands: [
      {
        name: 'up',
        usage: '[options] [file]',
        description: 'start a local cluster and open the terminal UI, or the line menu if there is no terminal',
      },
    ],
  },
  {
    heading: 'Try it:',
    load: async () => (await import('./run/run.js')).addRun,
    commands: [
      { name: 'run', usage: '[options] [file]', description: 'play all sets of a transaction file non-interactively' },
    ],
  },
  {
    heading: 'Try it:',
    load: async () => (await import('./run/playground.js')).addPlayground,
    commands: [
      {
        name: 'playground',
        usage: '[options]',
        description: 'run the protocols in a browser, with lessons, faults and stepping',
      },
    ],
  },
  {
    heading: 'Use a cluster:',
    load: async () => (await import('./kv/kv.js')).addKv,
    commands: [{ name: 'kv', usage: '', description: 'work with a key-value store' }],
  },
  {
    heading: 'Use a cluster:',
    load: async () => (await import('./ledger/account.js')).addAccount,
    commands: [
      { name: 'account', usage: '', description: 'open and read accounts, and withdraw pending transfers' },
      {
        name: 'transfer',
        usage: '[options] <from> <to> <amount>',
        description: 'transfer money between two accounts of a ledger',
      },
    ],
  },
  {
    heading: 'Use a cluster:',
    load: async () => (await import('./registers/token.js')).addToken,
    commands: [{ name: 'token', usage: '', description: 'create, drop, write, read or list tokens' }],
  },
  {
    heading: 'Use a cluster:',
    load: async () => (await import('./registers/register.js')).addRegister,
    commands: [
      { name: 'get', usage: '[options] <key>', description: 'read a register' },
      { name: 'put', usage: '[options] <key> [value]', description: 'write a register' },
      { name: 'delete', usage: '[options] <key>', description: 'delete the value of a register' },
    ],
  },
  {
    heading: 'Use a cluster:',
    load: async () => (await import('./registers/watch.js')).addWatch,
    commands: [
      {
        name: 'watch',
        usage: '[options] <key>',
        description: 'print the value of a register and each newer value until Ctrl-C',
      },
    ],
  },
  {
    heading: 'Operate a cluster:',
    load: async () => (await import('./operate/certs.js')).addCerts,
    commands: [
      {
        name: 'init',
        usage: '[options] [directory]',
        description: 'write the cluster.yaml and the certificates of a new cluster with TLS',
      },
      {
        name: 'certs',
        usage: '[options] [servers...]',
        description: 'issue certificates for servers and clients, and create a CA if the directory has none',
      },
    ],
  },
  {
    heading: 'Operate a cluster:',
    load: async () => (await import('./operate/status.js')).addStatus,
    commands: [{ name: 'status', usage: '[options]', description: 'show the health of a running cluster' }],
  },
  {
    heading: 'Operate a cluster:',
    load: async () => (await import('./run/tui.js')).addTui,
    commands: [
      {
        name: 'tui',
        usage: '[options] [file]',
        description: 'open the terminal UI on a running cluster, without starting or stopping servers',
      },
    ],
  },
  {
    heading: 'Operate a cluster:',
    load: async () => (await import('./operate/cluster.js')).addCluster,
    commands: [{ name: 'cluster', usage: '', description: 'manage cluster membership' }],
  },
  {
    heading: 'Operate a cluster:',
    load: async () => (await import('./operate/backup.js')).addBackup,
    commands: [
      {
        name: 'backup',
        usage: '[options]',
        description: 'write a backup of a running cluster, or of a data directory, to a file',
      },
      {
        name: 'restore',
        usage: '[options] <file>',
        description: 'make a single-node store, or the data directory of one server of a new cluster, from a backup',
      },
      {
        name: 'recover',
        usage: '[options] <dir...>',
        description: 'make a new cluster from the surviving disks of one that has lost its majority',
      },
      {
        name: 'verify',
        usage: '[options] <path>',
        description: 'check the data directory of a stopped server, or a backup file, without changing it',
      },
    ],
  },
  {
    heading: 'Test:',
    load: async () => (await import('./lab/simulate.js')).addSimulate,
    commands: [
      {
        name: 'simulate',
        usage: '[options] <system>',
        description: 'run a system under faults with simulated time, network and disks, and check its invariants',
      },
    ],
  },
  {
    heading: 'Test:',
    load: async () => (await import('./lab/replay.js')).addReplay,
    commands: [
      { name: 'replay', usage: '[options] <trace>', description: 'replay a simulation schedule deterministically' },
    ],
  },
  {
    heading: 'Test:',
    load: async () => (await import('./lab/torture.js')).addTorture,
    commands: [
      {
        name: 'torture',
        usage: '[options] <system>',
        description: 'inject faults into a real cluster under load and verify the result',
      },
    ],
  },
  {
    heading: 'Test:',
    load: async () => (await import('./lab/record.js')).addRecord,
    commands: [
      {
        name: 'record',
        usage: '[options]',
        description:
          'record a history of register operations, optionally under faults, and check it for linearizability',
      },
    ],
  },
  {
    heading: 'Test:',
    load: async () => (await import('./lab/check.js')).addCheck,
    commands: [
      {
        name: 'check',
        usage: '[options] <history...>',
        description: 'check recorded histories for linearizability and draw any violation, or audit ledger dumps',
      },
    ],
  },
  {
    heading: 'Test:',
    load: async () => (await import('./registers/silence.js')).addSilence,
    commands: [
      {
        name: 'silence',
        usage: '[options]',
        description:
          'make a server stop sending messages, entirely or for one register (the server needs --allow-faults)',
      },
      { name: 'unsilence', usage: '[options]', description: 'lift one or all silences of a server' },
    ],
  },
  {
    heading: 'Test:',
    load: async () => (await import('./lab/bench.js')).addBench,
    commands: [
      {
        name: 'bench',
        usage: '[options] <system>',
        description: 'benchmark a real cluster and verify that no acknowledged write was lost',
      },
    ],
  },
];
