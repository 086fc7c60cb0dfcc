export { SlowLinks, withSlowLinks, type DrawLarge, type Payload } from '../slow-links.js';
