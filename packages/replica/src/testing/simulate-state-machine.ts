import { readOptions, unknownOptionCheck, type OptionNames } from '@synod/kernel';
import type { ReplicaOptions } from '../options.js';
import { SimulatedRun } from './simulated-run.js';
import { demand, isCount, type CommandOf, type StateMachine } from './state-machine.js';

/** The minimum of the option `commands`. A shorter run may end before any server lags enough to need a snapshot. */
const minCommands = 100;
const warnOfUnknownOptions = unknownOptionCheck(process);
const knownOptions: OptionNames<SimulationOptions<StateMachine>> = {
  machine: true,
  command: true,
  state: true,
  seeds: true,
  commands: true,
  codec: true,
};

/** Options of {@link simulateStateMachine}. `codec` is that of `startReplica`. */
export interface SimulationOptions<M extends StateMachine> extends Pick<
  ReplicaOptions<CommandOf<M>, unknown>,
  'codec'
> {
  /** Returns a new, empty state machine. It is called at each start of a server, and for the replays that check it. */
  readonly machine: (id: string) => M;
  /**
   * Returns a command. Only the code that these commands reach is checked, so cover every kind, and draw from few keys.
   *
   * @param random - Returns numbers in [0, 1) that the seed determines.
   * @param number - Counts the commands of a run from 0.
   */
  readonly command: (random: () => number, number: number) => CommandOf<M>;
  /**
   * Returns the whole state, which is then compared after every command. The order of keys in objects, maps and sets
   * does not matter, and private `#fields` are not seen. Without it, states are compared by the bytes of their
   * snapshots, if the machine takes any.
   */
  readonly state?: (machine: M) => unknown;
  /** The seeds, or their number: 5, the default, gives 1 to 5. Each seed is one run. */
  readonly seeds?: number | readonly number[];
  /** How many commands a run submits. Default 300; minimum 100. */
  readonly commands?: number;
}

/** The totals over all runs of `simulateStateMachine`. */
export interface SimulationSummary {
  /** Commands that were committed. Faults make some of the submitted ones fail. */
  commands: number;
  /** Committed commands for which `apply` threw. */
  thrown: number;
  restarts: number;
  snapshots: number;
  restores: number;
}

/**
 * Runs your state machine on three simulated servers, under crashes, partitions and message loss, with frequent
 * snapshots. It compares their results and states, and each restored state with a replay. While `machine` and `apply`
 * run, `Date` shows a different time on each server.
 *
 * @throws {@link StateMachineError} if `apply` is not deterministic or a snapshot does not restore.
 * @throws `SynodError` `config` if an option is invalid, or if `apply` returns a promise or throws for every
 *   command; `invalid_argument` if a command cannot be encoded.
 *
 * @example
 * ```ts
 * import { simulateStateMachine } from '@synod/replica/testing';
 *
 * function stamps() {
 *   const seen = new Map<string, number>();
 *   return { seen, apply: (key: string) => void seen.set(key, Date.now()) }; // should be `position.time`
 * }
 *
 * await simulateStateMachine({
 *   machine: stamps,
 *   command: (random) => `key${Math.floor(random() * 5)}`,
 *   state: ({ seen }) => seen,
 * }).catch((error) => console.log(error.message)); // `apply` is not deterministic (seed 1) ...
 * ```
 */
export async function simulateStateMachine<M extends StateMachine>(
  options: SimulationOptions<M>,
): Promise<SimulationSummary> {
  warnOfUnknownOptions('simulateStateMachine', options, knownOptions);
  const plain = readOptions(options, knownOptions, 'machine', 'command', 'state');
  const { command, state, seeds = 5, commands = 300 } = plain;
  demand(typeof command === 'function', 'command', 'be a function that returns a command', command);
  demand(state === undefined || typeof state === 'function', 'state', 'be a function', state);
  demand(isCount(commands, minCommands), 'commands', `be a whole number of at least ${minCommands}`, commands);
  const list = isCount(seeds) ? Array.from({ length: seeds }, (_, i) => i + 1) : seeds;
  const areSeeds = Array.isArray(list) && list.length > 0 && list.every(Number.isSafeInteger);
  demand(areSeeds, 'seeds', 'be a number of at least 1, or a list of whole numbers', seeds);

  const summary = { commands: 0, thrown: 0, restarts: 0, snapshots: 0, restores: 0 };
  const untyped = plain as unknown as SimulationOptions<StateMachine<unknown>>;
  for (const seed of list) await new SimulatedRun({ ...untyped, commands }, seed, summary).run();
  return summary;
}
