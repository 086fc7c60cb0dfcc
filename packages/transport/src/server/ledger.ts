/** What a server of a ledger needs besides the rest of `@synod/transport/server`. */
export { paxosMessageCodec } from '../ledger/paxos-message-codec.js';
export type { LedgerBackend } from '../ledger/ledger-backend.js';
export { ledgerService, type LedgerServiceOptions } from '../ledger/ledger-service.js';
