export { cleanup } from './cleanup.js';
export { grpcMessage, RawStreams } from './raw-streams.js';
export { TestCa, type TestCertificates } from './test-ca.js';
