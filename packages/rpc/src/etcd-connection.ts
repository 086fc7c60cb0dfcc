// The part of `client.ts` that the key-value client needs. The rest would load the messages of three more services.
export { Connection } from './connection/connection.js';
export { fromServiceError } from './errors/wire-errors.js';
