// `node idle-worker.mjs DIRECTORY single|shared`: a program with one job and nothing to do. It runs the job once, and says so
// to its parent. It then answers each message with what it has used of the machine so far.
import { defineJob, openKv } from '@synod/kv';

const [dataDirectory = '', kind] = process.argv.slice(2);
const kv = await openKv({ dataDirectory, shared: kind === 'shared' });
const job = defineJob(kv, 'report', () => {});
await job.run(`first of ${process.pid}`);

process.on('message', () => {
  const { voluntaryContextSwitches, userCPUTime, systemCPUTime } = process.resourceUsage();
  const cpuMs = (userCPUTime + systemCPUTime) / 1000;
  process.send?.({ atMs: performance.now(), wakeUps: voluntaryContextSwitches, cpuMs });
});
process.send?.('idle');
