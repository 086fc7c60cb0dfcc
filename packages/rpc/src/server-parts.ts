// The parts of `server.ts` that a server needs even without a port. They do not load grpc-js (see `grpc/library.ts`).
export { rightsOf } from './access/rights.js';
export { defaultLimits, connectionsAtMost } from './host/limits.js';
export { Unreadable } from './host/unreadable.js';
export { Generation } from './peer/generation.js';
export { linkVersions } from './peer/link-versions.js';
export { PeerLinks } from './peer/peer-links.js';
export { replicaService } from './replica/replica-service.js';
export { Backlog } from './session/backlog.js';
export { Silences } from './silence/silences.js';
export { wholeServer } from './silence/topic.js';
export { http2StreamOf } from './stream/layers.js';
export { namesServer } from './tls/certificate.js';
export { RefusalLog } from './tls/refusal-log.js';
export { ServerTls } from './tls/server-tls.js';
