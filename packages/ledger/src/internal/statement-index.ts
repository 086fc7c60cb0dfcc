export { indexKeys, lastPageKey } from '../state/statement-index.js';
