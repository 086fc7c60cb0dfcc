import { quorumSize } from '@synod/kernel';

/**
 * How many of the other replicas a replacement disk must copy from. With three or more replicas, it is a majority of
 * the whole set, for two reasons. First, it overlaps every majority that included the former disk, so every completed
 * write is copied, and no majority remains that is unaware of the replacement. Second, any two such sets share a node,
 * so of two concurrent replacements at most one is in effect at a time. With two replicas there is only one other node,
 * and the operator must ensure the second property.
 */
export function copiesNeeded(replicas: number): number {
  return Math.min(quorumSize(replicas), replicas - 1);
}
