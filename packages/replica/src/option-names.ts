// This module loads no server, because a remote client of the key-value store loads it.
import type { OptionNames } from '@synod/kernel';
import { commonRunOptionNames } from '@synod/server/internal/option-names';
import type { InstanceOptions, ReplicaOptions } from './options.js';

/** The options that describe the state machine, and the former name of `quorumTimeoutMs`. A store offers none of them. */
type ReplicaOnlyOption =
  | 'apply'
  | 'snapshot'
  | 'restore'
  | 'codec'
  | 'version'
  | 'earlierVersions'
  | 'after'
  | 'acceptChangedOutcomes'
  | 'patienceMs';

/** The options that `startReplica` and `openKv` have in common. */
export const serverOptionNames: OptionNames<Omit<ReplicaOptions<never, never>, ReplicaOnlyOption> & InstanceOptions> = {
  ...commonRunOptionNames,
  cluster: true,
  servers: true,
  address: true,
  join: true,
  discover: true,
  voters: true,
  removeAfterMs: true,
  found: true,
  learner: true,
  id: true,
  snapshotEvery: true,
  replacement: true,
  quorumTimeoutMs: true,
};
