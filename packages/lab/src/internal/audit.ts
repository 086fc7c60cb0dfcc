export { auditDump } from '../check/audit-dump.js';
export { judgeDump, renderDumpJudgement } from '../check/judge-dump.js';
export { readDump } from '../check/read-dump.js';
