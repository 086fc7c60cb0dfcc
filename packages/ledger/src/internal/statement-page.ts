export type { StatementPage } from '../protocol.js';
