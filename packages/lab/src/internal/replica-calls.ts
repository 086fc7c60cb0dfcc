export { callHost } from '../torture/replica/host-protocol.js';
