import type { NodeId, Time } from '@synod/kernel';

/** A message on its way. */
export interface Flight<M = unknown> {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly message: M;
  readonly arrival: Time;
}
