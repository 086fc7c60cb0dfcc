import { randomInt } from 'node:crypto';
import { resolve } from 'node:path';
import { Argument, Command, Option } from 'commander';
import { readSources, type ReadSource } from '@synod/client';
import { SynodError } from '@synod/kernel';
import {
  benchSystems,
  ledgerLoads,
  writerChoices,
  type BenchPlan,
  type BenchSystem,
  type LedgerLoad,
  type WriterChoice,
} from '@synod/lab/internal/bench-plan';
import { share, wholeNumberFrom } from '../arguments.js';
import { addressesIn } from '../target-options.js';

/** The options of `synod bench`. */
export interface BenchChoices {
  readonly servers: number | undefined;
  readonly connect: readonly string[] | undefined;
  readonly embedded: boolean;
  readonly inFlight: number;
  readonly seconds: number;
  readonly warmUp: number;
  readonly clients: number;
  readonly pin: boolean;
  readonly rate: number | undefined;
  readonly unary: boolean;
  readonly keys: number | undefined;
  readonly readShare: number;
  readonly readFrom: ReadSource;
  readonly valueBytes: number;
  readonly writer: WriterChoice;
  readonly load: LedgerLoad;
  readonly seed: number | undefined;
  readonly data: string | undefined;
  readonly json: boolean;
}

const defaultServers: Record<BenchSystem, number> = {
  register: 3,
  ledger: 5,
  paxos: 3,
  storage: 1,
  transport: 3,
  kv: 3,
  replica: 3,
};
const defaultKeys: Record<BenchSystem, number> = {
  register: 10_000,
  ledger: 50,
  paxos: 1,
  storage: 10_000,
  transport: 1,
  kv: 10_000,
  replica: 1,
};

export function withBenchOptions(command: Command): Command {
  return command
    .addArgument(new Argument('<system>', 'system to measure').choices(benchSystems))
    .addOption(option('--servers <n>', 'number of servers (default: 3; ledger: 5)', 1, 99))
    .addOption(
      new Option('--connect <host:port,…>', 'register, kv: measure a running cluster')
        .argParser(addressesIn)
        .conflicts(['servers', 'embedded', 'data']),
    )
    .addOption(
      new Option('--embedded', 'register: run the replicas in one process instead of as servers').default(false),
    )
    .addOption(option('--in-flight <n>', 'number of concurrent operations', 1, 100_000).default(64))
    .addOption(option('--seconds <n>', 'duration of the measurement', 1, 3600).default(5))
    .addOption(option('--warm-up <seconds>', 'duration of the warm-up before the measurement', 0, 3600).default(5))
    .addOption(option('--clients <n>', 'number of client processes', 1, 99).default(1))
    .option('--pin', 'pin each process to one CPU core, round robin (Linux only)', false)
    .addOption(
      option(
        '--rate <n>',
        'start this many operations per second (open loop); by default, each starts when another completes',
        1,
        10_000_000,
      ),
    )
    .addOption(
      new Option('--unary', 'register: use one gRPC call per operation instead of a session')
        .conflicts(['connect', 'embedded'])
        .default(false),
    )
    .addOption(
      option(
        '--keys <n>',
        'number of keys (register, kv, storage; default: 10000) or accounts (ledger; default: 50)',
        1,
        10_000_000,
      ),
    )
    .addOption(
      new Option('--read-share <part>', 'register, kv: fraction of operations that are reads, 0 to 1')
        .argParser(share)
        .default(0),
    )
    .addOption(
      new Option('--read-from <whom>', 'register: read through one server, or directly from the replicas')
        .choices(readSources)
        .conflicts(['embedded', 'unary'])
        .default('server'),
    )
    .addOption(option('--value-bytes <n>', 'size of each value in bytes', 1, 1_000_000).default(16))
    .addOption(
      new Option(
        '--writer <who>',
        'register: any server writes any key, each server writes its own keys, or one server writes all keys',
      )
        .choices(writerChoices)
        .default('any'),
    )
    .addOption(
      new Option(
        '--load <kind>',
        'ledger: funds always suffice, often run short, or every transfer needs a consensus round',
      )
        .choices(ledgerLoads)
        .default('covered'),
    )
    .addOption(option('--seed <n>', 'seed for keys and amounts (default: random)', 0, 2 ** 32))
    .option('--data <dir>', 'directory for data during the run (default: the system temporary directory)')
    .option('--json', 'print one JSON object on stdout', false);
}

/** Throws `SynodError` `config` for options that conflict. */
export function planOf(system: BenchSystem, choices: BenchChoices): BenchPlan {
  const { servers, keys, warmUp: warmUpSeconds, seed, data, ...rest } = choices;
  const { connect, embedded, unary, inFlight, clients, valueBytes } = rest;
  if (system !== 'register') {
    if (connect && system !== 'kv')
      throw new SynodError('config', '--connect applies only to the register and kv benchmarks');
    const flag = embedded ? 'embedded' : unary ? 'unary' : undefined;
    if (flag) throw new SynodError('config', `--${flag} applies only to the register benchmark`);
  }
  if (inFlight < clients)
    throw new SynodError('config', `--in-flight ${inFlight} must be at least the number of clients (${clients})`);
  if (system === 'paxos' && valueBytes > 128)
    throw new SynodError('config', '--value-bytes must be from 1 to 128 for the paxos benchmark');
  return {
    system,
    ...rest,
    servers: servers ?? defaultServers[system],
    keys: keys ?? defaultKeys[system],
    warmUpSeconds,
    seed: seed ?? randomInt(2 ** 32),
    data: data === undefined ? undefined : resolve(data),
  };
}

/** Returns the plan that `synod bench` would run with these arguments. Throws if they are invalid. */
export function planOfArguments(args: readonly string[]): BenchPlan {
  const command = withBenchOptions(new Command().exitOverride()).parse(args, { from: 'user' });
  return planOf(command.args[0] as BenchSystem, command.opts<BenchChoices>());
}

function option(flags: string, description: string, least: number, most: number): Option {
  return new Option(flags, description).argParser(wholeNumberFrom(least, most));
}
