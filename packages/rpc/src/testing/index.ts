export { restrict } from '../access/rights.js';
export { cleanup } from './cleanup.js';
export { codeAtEnd, grpcMessage, RawStreams } from './raw-streams.js';
export { TestCa, type TestCertificates } from './test-ca.js';
