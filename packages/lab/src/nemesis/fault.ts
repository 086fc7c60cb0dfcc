import { quorumSize, type NodeId } from '@synod/kernel';

/** How links fail. `cut`: their streams close, which both ends notice. `drop`: they stay open but lose messages. */
export type LinkFailure = 'cut' | 'drop';

/** A fault that lasts until it is healed. The names are those of the simulator. */
export type Fault =
  /** SIGKILL. */
  | NodeFault<'crash'>
  /** SIGSTOP. */
  | NodeFault<'pause'>
  /** The server sends no messages. */
  | NodeFault<'silence'>
  /** No other server reaches it; clients do. */
  | (NodeFault<'isolate'> & { readonly how: LinkFailure })
  /** Only servers of one group reach each other; the first is a majority. */
  | { readonly kind: 'partition'; readonly groups: readonly (readonly NodeId[])[]; readonly how: LinkFailure }
  /** Each server reaches only its two neighbours in this order. With three servers, the ends are not linked. */
  | { readonly kind: 'ring'; readonly nodes: readonly NodeId[]; readonly how: LinkFailure }
  /** Messages from `from` to `to` are lost, and neither server notices. */
  | { readonly kind: 'one-way'; readonly from: NodeId; readonly to: NodeId }
  /** SIGKILL, and its store is gone. */
  | NodeFault<'lost-disk'>
  /** SIGKILL, and a bit of its store has flipped: it must refuse to start. */
  | NodeFault<'bit-flip'>
  /** SIGKILL, and a file of its store is shorter: it must refuse to start. */
  | NodeFault<'truncation'>
  /** SIGKILL and a backup. It later starts on an empty disk, the backup and its former disk; only one may serve. */
  | NodeFault<'swapped-disk'>;

export type FaultKind = Fault['kind'];

interface NodeFault<K> {
  readonly kind: K;
  readonly node: NodeId;
}

/** The classes of faults that a user can choose, and the kinds in each. */
export const faultClasses = {
  kill: ['crash'],
  pause: ['pause'],
  silence: ['silence'],
  partition: ['partition', 'isolate', 'ring', 'one-way'],
  disk: ['lost-disk', 'bit-flip', 'truncation', 'swapped-disk'],
} as const satisfies Record<string, readonly FaultKind[]>;

export type FaultClass = keyof typeof faultClasses;

export const faultClassNames = Object.keys(faultClasses) as readonly FaultClass[];

/** All kinds, in the order in which reports list them. */
export const faultKinds: readonly FaultKind[] = Object.values(faultClasses).flat();

/** Whether it is a network fault. Only one of those can be in force at a time. */
export function isOfLinks({ kind }: Fault): boolean {
  return (faultClasses.partition as readonly FaultKind[]).includes(kind);
}

/** Whether the fault destroys or swaps a store. */
export function isOfDisk({ kind }: Fault): boolean {
  return (faultClasses.disk as readonly FaultKind[]).includes(kind);
}

/** The smallest set of servers that covers the fault. The remaining servers and their links are intact. */
export function touchedBy(fault: Fault): readonly NodeId[] {
  switch (fault.kind) {
    case 'partition':
      return fault.groups.slice(1).flat();
    case 'ring':
      return fault.nodes.slice(quorumSize(fault.nodes.length));
    case 'one-way':
      return [fault.from];
    default:
      return [fault.node];
  }
}

/** Whether this fault drops messages from `from` to `to`. */
export function loses(fault: Fault, from: NodeId, to: NodeId): boolean {
  switch (fault.kind) {
    case 'isolate':
      return from === fault.node || to === fault.node;
    case 'partition':
      return fault.groups.every((group) => !(group.includes(from) && group.includes(to)));
    case 'ring':
      return !areNeighbours(fault.nodes, from, to);
    case 'one-way':
      return from === fault.from && to === fault.to;
    default:
      return false;
  }
}

function areNeighbours(ring: readonly NodeId[], a: NodeId, b: NodeId): boolean {
  const steps = Math.abs(ring.indexOf(a) - ring.indexOf(b));
  return steps === 1 || (steps === ring.length - 1 && ring.length > 3);
}

/** A short description of the fault. */
export function showFault(fault: Fault): string {
  switch (fault.kind) {
    case 'partition':
      return `partition ${fault.groups.map((group) => group.join(' ')).join(' | ')} (${fault.how})`;
    case 'ring':
      return `ring ${fault.nodes.join(' ')} (${fault.how})`;
    case 'one-way':
      return `one-way ${fault.from} to ${fault.to}`;
    case 'isolate':
      return `isolate ${fault.node} (${fault.how})`;
    default:
      return `${fault.kind} ${fault.node}`;
  }
}
