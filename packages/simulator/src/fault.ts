import type { NodeId, Time } from '@synod/kernel';
import type { CrashPoint } from './crash-point.js';
import type { Range } from './random.js';

/** Adds a start time, in virtual ms from the start of the schedule. */
export type Timed<T> = T & { readonly at: Time };

/**
 * One fault, as data. It ends after `forMs` virtual ms: the node restarts or resumes, or the network or disk recovers.
 * A fault on a node that is down has no effect.
 *
 * | kind | effect |
 * | --- | --- |
 * | `crash` | The process ends. |
 * | `crash-point` | The process ends at `point`, after passing it `skip` times. |
 * | `pause` | The process is suspended, and its input waits. |
 * | `clock-jump` | The node's clock jumps ahead once, by `byMs`. |
 * | `clock-rate` | The node's clock runs `rate` times as fast. |
 * | `one-way` | Nothing that `from` sends reaches `to`. |
 * | `partition` | Only nodes in the same group reach each other. |
 * | `majority` | `nodes`, a majority, reach each other; all others are isolated. |
 * | `ring` | Each node reaches only its neighbours. With three or fewer, the ends are not neighbours. |
 * | `loss`, `duplication`, `reordering` | Each message is affected with `probability`. |
 * | `duplication`, besides | Old messages arrive again, also from before a restart. |
 * | `delay` | Messages take `delayMs`. |
 * | `slow-disk` | Writes take `times` as long. |
 * | `full-disk` | The next write fails and ends the node, which restarts once there is space. |
 * | `lost-disk` | Power fails, and the node restarts on an empty disk. |
 * | `swapped-disk` | Power fails, and the node runs on each disk in `starts` before it gets its own back. |
 * | `torn-tail` | Power fails during a write, after `skip` others. That write may or may not survive. |
 * | `bit-flip` | Power fails and a stored bit flips. The node refuses to start until its disk is removed. |
 * | `lying-fsync` | Writes are confirmed early. Power fails after `forMs`; the fraction `kept` survives. |
 * | `lost-write` | Like `lying-fsync`, but the disk still counts the lost writes, so no peer can notice. |
 *
 * The starts of `swapped-disk` share `forMs` equally; one is skipped if its disk does not exist or the system gives no
 * guarantee for it. `lying-fsync` loses writes only if the system guarantees to detect the loss.
 *
 * @example
 * ```ts
 * import type { Fault, Timed } from '@synod/simulator';
 *
 * const faults: Timed<Fault>[] = [
 *   { at: 1_000, kind: 'crash', node: 'S1', forMs: 500 },
 *   { at: 2_000, kind: 'partition', groups: [['S1'], ['S2', 'S3']], forMs: 3_000 },
 * ];
 * ```
 */
export type Fault =
  | NodeFault<'crash'>
  | (NodeFault<'crash-point'> & { readonly point: CrashPoint; readonly skip: number })
  | NodeFault<'pause'>
  | { readonly kind: 'clock-jump'; readonly node: NodeId; readonly byMs: number }
  | (NodeFault<'clock-rate'> & { readonly rate: number })
  | (TimedFault<'one-way'> & { readonly from: NodeId; readonly to: NodeId })
  | (TimedFault<'partition'> & { readonly groups: readonly (readonly NodeId[])[] })
  | (TimedFault<'majority'> & { readonly nodes: readonly NodeId[] })
  | (TimedFault<'ring'> & { readonly nodes: readonly NodeId[] })
  | (TimedFault<'loss' | 'duplication' | 'reordering'> & { readonly probability: number })
  | (TimedFault<'delay'> & { readonly delayMs: Range })
  | (NodeFault<'slow-disk'> & { readonly times: number })
  | NodeFault<'full-disk'>
  | NodeFault<'lost-disk'>
  | (NodeFault<'swapped-disk'> & { readonly starts: readonly DiskStart[] })
  | (NodeFault<'torn-tail'> & { readonly skip: number })
  | NodeFault<'bit-flip'>
  | (NodeFault<'lying-fsync' | 'lost-write'> & { readonly kept: number; readonly downMs: number });

/** The name of a kind of {@link Fault}. */
export type FaultKind = Fault['kind'];

/** One start of a node on a disk that is not its own. */
export type DiskStart = (
  | { readonly disk: 'empty' }
  /** A copy of the node's disk as it was `ageMs` before this start. */
  | { readonly disk: 'backup'; readonly ageMs: number }
  /** Another disk that the node has run on, as it was left. `which`: from 0, the first one, to below 1. */
  | { readonly disk: 'former'; readonly which: number }
) & {
  /** A peer that crashes and restarts just before. */
  readonly restart?: NodeId;
};

interface TimedFault<K> {
  readonly kind: K;
  readonly forMs: number;
}

interface NodeFault<K> extends TimedFault<K> {
  readonly node: NodeId;
}

/** Faults of the network, which take effect whatever state the nodes are in. */
export const networkFaults = [
  'one-way',
  'partition',
  'majority',
  'ring',
  'loss',
  'delay',
  'duplication',
  'reordering',
] as const satisfies readonly FaultKind[];

/** All kinds of faults, in the order in which reports list them. */
export const faultKinds = [
  'crash',
  'crash-point',
  'torn-tail',
  'pause',
  'clock-jump',
  'clock-rate',
  ...networkFaults,
  'slow-disk',
  'full-disk',
  'lost-disk',
  'bit-flip',
  'lying-fsync',
  'lost-write',
  'swapped-disk',
] as const satisfies readonly FaultKind[];

/** Faults that make a disk lose confirmed writes. Each system must declare which of them it survives. */
export const forgetfulFaults: readonly FaultKind[] = [
  'lost-disk',
  'bit-flip',
  'lying-fsync',
  'lost-write',
  'swapped-disk',
];
