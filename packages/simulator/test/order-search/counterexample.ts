// Turns the steps that have broken a guarantee into a report. They are first replayed on fresh machines, so that a mistake of
// the search cannot pass for one of the protocol. Then they are shrunk, and printed as a numbered list.
import { isDeepStrictEqual } from 'node:util';
import type { Protocol } from '@synod/kernel';
import { numbered, shrinkSteps, type Failure } from '../shrink-steps.js';
import { fingerprint } from './fingerprint.js';
import { typeOf, type Delivery, type Model, type Step } from './model.js';
import { bootstrap, Run, type Disks } from './run.js';

interface Replayed<P extends Protocol> extends Failure<Step<P>> {
  /** The description of each step. */
  readonly lines: readonly string[];
}

/** Returns the error to throw. `cause` is what the last of the steps has thrown. */
export function counterexample<P extends Protocol, History, Event>(
  model: Model<P, History, Event>,
  steps: readonly Step<P>[],
  cause: unknown,
): Error {
  const disks = bootstrap(model);
  const confirmed = replay(model, disks, steps);
  if (!confirmed)
    return new Error(`fresh machines do not confirm this failure: ${(cause as Error).message}`, { cause });
  const { reason, lines } = shrinkSteps(confirmed, (fewer: readonly Step<P>[]) => replay(model, disks, fewer));
  return new Error(`${reason}\nafter these ${lines.length} steps:\n${numbered(lines)}`);
}

/** Takes those of the steps that are possible, up to the first failure. */
function replay<P extends Protocol, History, Event>(
  model: Model<P, History, Event>,
  disks: Disks,
  planned: readonly Step<P>[],
): Replayed<P> | undefined {
  const run = new Run(model, disks);
  const steps: Step<P>[] = [];
  const lines: string[] = [];
  for (const wanted of planned) {
    const server = run.servers.get(wanted.server)!;
    const step =
      wanted.kind === 'delivery'
        ? findDelivery(model, run.network, wanted)
        : server.localSteps.find((possible) => isDeepStrictEqual(possible, wanted));
    if (!step) continue;
    steps.push(step);
    lines.push(server.show(step));
    try {
      run.take(step);
    } catch (error) {
      return { steps, lines, reason: (error as Error).message };
    }
  }
  return undefined;
}

/**
 * Finds the same message, or else the latest of its type between the same servers. Leaving out a step changes the times and
 * ballots in later messages, so that few steps could go if only the same message would do.
 */
function findDelivery<P extends Protocol>(
  model: Model<P, unknown, unknown>,
  network: readonly Delivery<P>[],
  wanted: Delivery<P>,
): Delivery<P> | undefined {
  const onSameLink = network.filter(({ server, from }) => server === wanted.server && from === wanted.from);
  const alike = onSameLink.filter((sent) => typeOf(model, sent) === typeOf(model, wanted));
  const content = fingerprint(wanted.message);
  return alike.find(({ message }) => fingerprint(message) === content) ?? alike.at(-1);
}
