export type {
  AdminBackend,
  Failpoint,
  FailpointState,
  LinkFaults,
  Replaced,
  Replacement,
  SilenceOrder,
  SilenceSubject,
} from './admin/admin-backend.js';
export * from './admin/admin-service.js';
export * from './host/grpc-host.js';
export { silenceGrpcLog } from './host/grpc-internals.js';
export type { GrpcService } from './host/grpc-service.js';
export { defaultLimits, type GrpcLimits } from './host/limits.js';
export * from './encoding/message-codec.js';
export type { DiskIdentity, LinkIdentity } from './peer/handshake.js';
export * from './peer/link-event.js';
export * from './peer/link-limits.js';
export * from './node/node-backend.js';
export * from './node/node-service.js';
export * from './node/report-source.js';
export type { LinkMember } from './peer/link-members.js';
export * from './peer/peer-links.js';
export { Backlog } from './session/backlog.js';
export * from './silence/silences.js';
export { wholeServer, type Muting, type Topic } from './silence/topic.js';
