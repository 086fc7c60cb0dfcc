export { countExcuse, overusedExcuses, type Ceiling } from '../excuses.js';
