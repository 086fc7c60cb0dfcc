export { homeIsDown, pendingReasons } from '../pending-reasons.js';
