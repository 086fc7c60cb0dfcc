// Former names, which programs written against a released version still use.
export {
  /** @deprecated Use `MemberState`. */
  type MemberState as NodeStanding,
} from './replica/records.js';
export {
  /** @deprecated Use `QuorumReadVotes`. */
  QuorumReadVotes as Consultation,
} from './coordinator/quorum-read-votes.js';
export {
  /** @deprecated Use `ConfigId`. */
  type ConfigId as Mark,
  /** @deprecated Use `initialConfigId`. */
  initialConfigId as noMark,
} from './membership/configuration.js';
export {
  /** @deprecated Use `QuorumId`. */
  type QuorumId as Basis,
} from './membership/quorum-id.js';
