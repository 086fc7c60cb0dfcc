/**
 * Tokens: their type, their hash search off the event loop, their replication schemes, their rules.
 *
 * @packageDocumentation
 */

// What applications use.
export { loadScheme, readScheme } from './read-scheme.js';
export { SearchPool } from './search-pool.js';
export { TokenManager, type TokenManagerOptions } from './token-manager.js';
export type { Domain, Hashed, Token } from './token-vocabulary.js';

// Building blocks for other Synod packages.
export { accessPoint, mayAccess, type Access } from './access.js';
export { argMin } from './arg-min.js';
export type { SearchOptions } from './cancelled.js';
export { hashOf } from './hash-of.js';
export { LoopRegisters, type InvokeRegister } from './loop-registers.js';
export { MemoryRegisters } from './memory-registers.js';
export {
  checkKeyRules,
  loadRegisterConfig,
  registerFingerprint,
  replicationIn,
  type RegisterConfig,
} from './register-config.js';
export type { RegisterPort, RegisterState, RegisterTag } from './register-port.js';
export type { TokenConfig, TokenScheme } from './scheme.js';
export type { SearchPoolOptions } from './search-pool.js';
export { encodeToken } from './token-codec.js';
export { tokenKey } from './token-key.js';
export {
  checkDomain,
  checkId,
  checkName,
  decodeToken,
  parseDomain,
  parseUint64,
  tokenIn,
  type TokenValue,
} from './token-vocabulary.js';
