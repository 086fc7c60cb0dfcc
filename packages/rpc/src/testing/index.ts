export { cleanup } from './cleanup.js';
export { grpcMessage, RawStreams } from './raw-streams.js';
