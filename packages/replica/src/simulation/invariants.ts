// Exports the simulation's checks that depend neither on a running server nor on the modules of Node.js.
export { Agreement } from './agreement.js';
export { History } from './history.js';
