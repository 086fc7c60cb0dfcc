// What the key-value client needs of this package. `client.ts` would load the messages of three more services.
export { Connection } from './connection/connection.js';
export { ServedMethods } from './connection/served-methods.js';
export { takeFastPath } from './stream/fast-path.js';
