// The checks of the simulation that need neither a replica's host nor Node.
export { Agreement } from './agreement.js';
export { History } from './history.js';
