import type { Layout, LayoutCommand, LayoutReport, Placement } from '@synod/register/internal/layouts';
import { required } from '@synod/rpc/internal/encoding/wire-checks';
import type * as wire from '@synod/rpc/internal/gen/synod/register/v1/layout';

/** A node's report, with what its server adds. */
export interface LayoutState extends LayoutReport {
  readonly maxRange: bigint;
  /** Empty unless the cluster was restored. */
  readonly generation: string;
  readonly founding: readonly string[];
}

export type LayoutStep = Omit<LayoutCommand, 'type'>;

export function writeNumbered(layout: Layout | undefined): wire.NumberedLayout | undefined {
  if (!layout) return undefined;
  const { fingerprints, previous, replaced = [], ...placement } = layout;
  return {
    placement: placement as wire.Placement,
    fingerprints: [...fingerprints],
    previous: previous as wire.Placement | undefined,
    replaced: [...replaced],
  };
}

/** Throws `SynodError` `invalid_argument`. */
export function readNumbered(from: wire.NumberedLayout | undefined): Layout | undefined {
  if (!from) return undefined;
  const { fingerprints, previous, replaced } = from;
  const placement: Placement = required(from.placement, 'layout.placement');
  return { ...placement, fingerprints, previous, ...(replaced.length > 0 && { replaced }) };
}

export function writeStep({ learn, ballot, proposal }: LayoutStep): wire.ChangeLayoutRequest {
  return { learn: writeNumbered(learn), ballot, proposal: writeNumbered(proposal) };
}

export function readStep({ learn, ballot, proposal }: wire.ChangeLayoutRequest): LayoutStep {
  return { learn: readNumbered(learn), ballot, proposal: readNumbered(proposal) };
}

export function writeState(state: LayoutState): wire.LayoutState {
  const { peers, layout, accepted, founding, unlinked = [], replaced = [], storedNodes = [], ...rest } = state;
  return {
    ...rest,
    unlinked: [...unlinked],
    replaced: [...replaced],
    storedNodes: [...storedNodes],
    peers: Object.fromEntries(peers.map(({ node, identity }) => [node, identity])),
    layout: writeNumbered(layout),
    acceptedBallot: accepted?.ballot ?? '',
    accepted: writeNumbered(accepted?.layout),
    founding: [...founding],
  };
}

/** Throws `SynodError` `invalid_argument`. */
export function readState(from: wire.LayoutState | undefined): LayoutState {
  const { peers, layout, accepted, acceptedBallot: ballot, ...rest } = required(from, 'state');
  return {
    ...rest,
    peers: Object.entries(peers).map(([node, identity]) => ({ node, identity })),
    layout: required(readNumbered(layout), 'state.layout'),
    accepted: accepted && { ballot, layout: readNumbered(accepted)! },
  };
}
