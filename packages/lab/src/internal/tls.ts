export { useTls } from '../cluster/client-tls.js';
