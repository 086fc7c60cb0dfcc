export { withSlowLinks, type DrawLarge } from '../slow-link-plan.js';
export { SlowLinks, type Payload } from '../slow-links.js';
