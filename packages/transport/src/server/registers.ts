/** What a server of registers and tokens needs besides the rest of `@synod/transport/server`. */
export { registerMessageCodec } from '../register/register-message-codec.js';
export * from '../register/cell-sizes.js';
export type { RegisterBackend } from '../register/register-backend.js';
export type { RegisterLayout, TokenLayout } from '../register/register-layout.js';
export type { SilenceReport } from '@synod/rpc/internal/silence/topic';
export type { OperationStats, PeerReport, RegisterReport } from '../register/register-report.js';
export * from '../register/register-service.js';
export * from '../register/audible-part.js';
export type * from '../token/token-backend.js';
export * from '../token/token-service.js';
export * from '../deprecated.js';
