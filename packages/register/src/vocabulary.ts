/**
 * What a client needs to know about registers. Loads no state machine.
 *
 * @packageDocumentation
 */
export { Consultation } from './coordinator/consultation.js';
export { isLaterTag, tagOf } from './timestamp.js';
export { replicationByPattern } from './key-patterns.js';
