export type { AccessControl, Audit, Role } from './access/authoriser.js';
export { rightsOf, type Right, type Rights } from './access/rights.js';
export type {
  AdminBackend,
  BackupPage,
  Failpoint,
  FailpointState,
  LinkFaults,
  Replaced,
  Replacement,
  SilenceOrder,
  SilenceSubject,
  StoreDescription,
} from './admin/admin-backend.js';
export { adminService, type AdminServiceOptions } from './admin/admin-service.js';
export { toStatus } from './errors/wire-errors.js';
export { callerOf, type Caller } from './host/caller.js';
export { GrpcHost, type GrpcHostOptions } from './host/grpc-host.js';
export { silenceGrpcLog } from './host/grpc-internals.js';
export type { GrpcService } from './host/grpc-service.js';
export { defaultLimits, type GrpcLimits } from './host/limits.js';
export { Unreadable } from './host/unreadable.js';
export type { MessageCodec } from './encoding/message-codec.js';
export { Generation } from './peer/generation.js';
export type { DiskIdentity, LinkIdentity } from './peer/handshake.js';
export type { LinkEvent, MissingPeer, PeerState } from './peer/link-event.js';
export { defaultLinkLimits, type LinkLimits } from './peer/link-limits.js';
export type { NodeBackend, NodeDescription, PerformanceOptions, ServerAddress } from './node/node-backend.js';
export type { InstanceDescription, NodeStatus } from './node/node-backend.js';
export { nodeService } from './node/node-service.js';
export type { ReportChange, ReportSource } from './node/report-source.js';
export type { LinkMember } from './peer/link-members.js';
export { PeerLinks, type PeerLinksOptions } from './peer/peer-links.js';
export type { ReplicaBackend } from './replica/replica-backend.js';
export { replicaService } from './replica/replica-service.js';
export { Backlog } from './session/backlog.js';
export { Silences, type NewSilence } from './silence/silences.js';
export { wholeServer, type Muting, type Topic } from './silence/topic.js';
export { http2StreamOf } from './stream/layers.js';
export { namesServer } from './tls/certificate.js';
export { RefusalLog } from './tls/refusal-log.js';
export { ServerTls, type ServerCertificates, type ServerTlsOptions } from './tls/server-tls.js';
