/** What a server of registers and tokens needs besides the rest of `@synod/transport/server`. */
export { registerMessageCodec } from '../register/register-message-codec.js';
export { CellSizes } from '../register/cell-sizes.js';
export type { RegisterBackend } from '../register/register-backend.js';
export type { RegisterLayout, TokenLayout } from '../register/register-layout.js';
export type { SilenceReport } from '@synod/rpc/internal/silence/topic';
export type { OperationStats, PeerReport, RegisterReport } from '../register/register-report.js';
export { registerService, type RegisterServiceOptions } from '../register/register-service.js';
export { audiblePart } from '../register/audible-part.js';
export type {
  TokenBackend,
  TokenCallOptions,
  TokenChanged,
  TokenRead,
  TokenWrite,
  TokenWritten,
} from '../token/token-backend.js';
export { tokenService, type TokenServiceOptions } from '../token/token-service.js';
export type { OperationFigures } from '../deprecated.js';
