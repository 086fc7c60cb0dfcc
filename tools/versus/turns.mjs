// Two contenders stand at the same time and get load in turns, A B A B …: what a shared machine does changes within seconds, so
// the runs of a pair follow one another at once. Whoever has no load takes a few hundredths of a core.
import { cpus } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { withContender } from './contenders.mjs';

/** Not measured of each turn, seconds: connections and queues fill, which takes longer with thousands under way. */
const leadInOf = ({ inFlight }) => (inFlight > 1024 ? 1 : 0.25);

const stretchSeconds = 2;

/**
 * Collects `clusters * pairs` pairs of runs, whatever they show.
 *
 * @param {{ pairs: number, clusters: number }} counts
 * @param {() => Promise<object[]>} measure Starts a new cluster for each side and resolves with `pairs` pairs.
 * @param {object[]} known Pairs from the interrupted run that this one resumes.
 * @returns {Promise<object[]>}
 */
export async function onClusters({ pairs, clusters }, measure, known = []) {
  const measured = [...known];
  while (measured.length < clusters * pairs) measured.push(...(await measure()));
  return measured;
}

/** Resolves with `pairs` times `{ ours, theirs }`; `told` gets each. `quietMs`: the longest wait before a turn. */
export function inTurns(row, { parent, warmUp, seconds, pairs, quietMs = 5000 }, told) {
  const turn = async (run) => {
    await untilQuiet(quietMs);
    return run({ warmUp: leadInOf(row.ours), seconds });
  };
  return withContender(row.ours, parent, (ours) =>
    withContender(row.theirs, parent, async (theirs) => {
      const load = { warmUp: leadInOf(row.ours), ...row.warmUpLoad };
      await warm(theirs, Math.min(warmUp, mostWarmUpOf({ ...row.theirs, ...load })), load);
      await warm(ours, warmUp, load);
      const measured = [];
      while (measured.length < pairs) {
        measured.push({ ours: await turn(ours), theirs: await turn(theirs) });
        told(measured.at(-1));
      }
      return measured;
    }),
  );
}

/**
 * Seconds. etcd has nothing to compile, and each revision makes it slower. Its client has, unless that is h2load, and with one
 * call at a time takes as long as Synod. hashicorp/raft has no client and is compiled already.
 */
function mostWarmUpOf({ system, via, inFlight }) {
  if (system === 'raft') return stretchSeconds;
  if (!['etcd', 'kv-etcd'].includes(system) || inFlight === 1) return Infinity;
  return via === 'h2load' ? 3 : 8;
}

/**
 * In stretches, as it is measured. Each time that load begins anew another server of a ledger may come to lead: after one long
 * stretch four of five had not compiled what a leader does, and did so while they were measured. With the same
 * lead-in, too: of thousands of calls a slow machine may answer none in a second, which h2load's runs take for a failure.
 */
async function warm(run, seconds, load) {
  for (let left = seconds; left > 0; left -= stretchSeconds)
    await run({ ...load, seconds: Math.min(left, stretchSeconds) });
}

/** What the other side still compacts or compiles is not this one's to pay for. */
async function untilQuiet(mostMs) {
  const busyMs = () => cpus().reduce((sum, { times }) => sum + times.user + times.nice + times.sys, 0);
  for (let waited = 0; waited < mostMs; waited += 100) {
    const before = busyMs();
    await sleep(100);
    if (busyMs() - before <= 30) return;
  }
}
