export { maxGroupLength, shownReason } from '../groups.js';
