import { randomUUID } from 'node:crypto';
import type { NodeId } from '@synod/kernel';
import type { Replication } from '@synod/register';
import { changeLayout, isSameSet, latestLayout, movesBetween, numberOf } from '@synod/register/internal/layouts';
import { locateScheme, successorOf, tokenPrefix, type Layout, type Target } from '@synod/register/internal/layouts';
import { registerFingerprint, type RegisterConfig } from '@synod/tokens';
import { placementOf } from '@synod/tokens/internal/layouts';
import { LayoutNodes, type ApplyProgress } from './layout-nodes.js';

export type { ApplyProgress };

/** What `synod cluster apply` will do, as `--json` prints it (docs/reference/formats.md). */
export interface LayoutPlan {
  /** The number of the cluster's layout. */
  readonly from: number;
  /** An earlier change to that layout must be finished first. */
  readonly isUnfinished: boolean;
  readonly addedNodes: readonly NodeId[];
  readonly removedNodes: readonly NodeId[];
  /** The addresses that are new to the cluster. `from` is absent for a new node. */
  readonly addresses: readonly { node: NodeId; from?: string; to: string }[];
  /**
   * The registers and tokens whose writer or replicas change. Each has either `key` or `token`. `from` is absent for a
   * new one.
   */
  readonly moves: readonly { key?: string; token?: string; from?: Replication; to: Replication }[];
}

export interface ApplyOrder {
  readonly config: RegisterConfig;
  /** The `host:port` of nodes of the running cluster. */
  readonly ask: readonly string[];
  /** How long to keep trying without progress. */
  readonly timeoutMs: number;
  /** The change goes on without nodes that gain a role and do not answer. */
  readonly allowsMissing?: boolean;
  /** Gets the plan before anything changes, and resolves to whether it is carried out. */
  readonly confirm: (plan: LayoutPlan) => Promise<boolean>;
  /** Ends the call with `cancelled`. The error says whether the change goes on. */
  readonly signal?: AbortSignal;
  /** Called every few seconds while the change waits. */
  readonly onProgress?: (progress: ApplyProgress) => void;
}

export interface AppliedLayout {
  /** The number of the active layout. */
  readonly layout: number;
  /**
   * The nodes that did not answer the last step. It covers the nodes of the configuration file, and after a dry run
   * also those that the change would remove.
   */
  readonly missing: readonly NodeId[];
}

/**
 * Changes a running cluster of registers to match a configuration, and resolves when every node that gains a role holds
 * its keys. Rejects with `SynodError`, which is indefinite if the change may have been chosen.
 */
export async function applyLayout(order: ApplyOrder): Promise<AppliedLayout> {
  const { config, ask, timeoutMs, allowsMissing, confirm, signal, onProgress } = order;
  const placement = placementOf(config);
  const nodes = new LayoutNodes({ cluster: config.id, timeoutMs, signal, onProgress });
  try {
    const { layout: known, maxRange } = await nodes.first(ask);
    const isScheme = placement.nodes.every(({ id, address }) => id === address);
    nodes.wanted = isScheme ? await nodes.run(locateScheme(known, placement.nodes)) : placement.nodes;
    const target = {
      ...placement,
      nodes: nodes.wanted,
      fingerprint: registerFingerprint(config, maxRange),
      allowsMissing,
    };
    const latest = await nodes.run(latestLayout(known, target));
    const isConfirmed = await confirm(planOf(latest, target));
    const layout = isConfirmed ? await nodes.run(changeLayout(latest, target, randomUUID())) : latest;
    const concerned = isConfirmed ? placement.nodes : [...placement.nodes, ...latest.nodes];
    const missing = nodes.silent.filter((node) => concerned.some(({ id }) => id === node));
    return { layout: numberOf(layout), missing };
  } finally {
    nodes.close();
  }
}

/** Describes the change from `latest` to `target`. Throws `SynodError` `invalid_argument` if it is not allowed. */
function planOf(latest: Layout, target: Target): LayoutPlan {
  successorOf(latest, target, target.fingerprint);
  const [before, after] = [latest, target].map(({ nodes }) => nodes.map(({ id }) => id)) as [NodeId[], NodeId[]];
  const setOf = ({ writer, replicas }: Replication): Replication => ({ writer, replicas });
  const moves = movesBetween(latest, target).filter(({ from, to }) => !isSameSet(from, to));
  const addresses = target.nodes.flatMap(({ id: node, address: to }) => {
    const from = latest.nodes.find(({ id }) => id === node)?.address;
    // In a token scheme, a node's name is its address.
    return (from ?? node) === to ? [] : [{ node, ...(from && { from }), to }];
  });
  return {
    from: numberOf(latest),
    isUnfinished: latest.previous !== undefined,
    addedNodes: after.filter((id) => !before.includes(id)),
    removedNodes: before.filter((id) => !after.includes(id)),
    addresses,
    moves: moves.map(({ key, from, to }) => ({
      ...(key.startsWith(tokenPrefix) ? { token: key.slice(tokenPrefix.length) } : { key }),
      ...(from && { from: setOf(from) }),
      to: setOf(to!),
    })),
  };
}
