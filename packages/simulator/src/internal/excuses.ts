export { countExcuse, overusedExcuses } from '../excuses.js';
export type { Ceiling } from '../system.js';
export { Disturbances } from '../disturbances.js';
