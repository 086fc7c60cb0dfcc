import { emptied } from '@synod/server/writable';
import { FailpointHunt } from '../nemesis/failpoint-hunt.js';
import { registerFailpoints as failpointNames } from '../nemesis/failpoint-names.js';
import { ownCluster, type OwnCluster } from '../record/recorded-cluster.js';
import { record, type RecordingOptions } from '../record/recording.js';
import { serverSubject } from '../record/server-subject.js';
import { judgeHistory, type SystemFindings, type TortureSystem } from './driver.js';
import { erase } from './eraser.js';
import { LayoutChanges } from './layout-changes.js';
import { Repairs } from './repairs.js';
import { runFor } from './time-limit.js';
import type { TortureRun } from './torture-run.js';

const clients = 16;
const keyCount = 5;
/** The prefix of the keys that are also deleted. */
const gone = 'gone/';

/** Registers are read, written, deleted and repaired while their layout changes, and the history must be linearizable. */
export const registerTorture: TortureSystem<OwnCluster> = {
  name: 'register',
  output: 'history',
  failpoints: failpointNames,
  start({ options: { servers, seed, interrupted }, killAtFirstMeetings: before }) {
    return ownCluster({ servers, clients, keys: keyCount, seed, interrupted, patterns: [`${gone}*`], before });
  },
  async prepare(cluster, run, { path, file }) {
    const { seconds, classes } = run.options;
    const { faulty, local } = cluster;
    faulty.failpoints.ofRecovery = {
      atServer: run.ofRecovery.filter((name) => name.startsWith('page:')),
      atPeers: run.ofRecovery.filter((name) => name.startsWith('copy:')),
    };
    const layouts = new LayoutChanges(local.config, run.options);
    const repairs = new Repairs(local, run.options.log);
    const options = {
      ...recordingOf(cluster, run, layouts, repairs),
      output: (await emptied(file)).createWriteStream(),
    };
    const work = async (signal: AbortSignal): Promise<void> => void (await record({ ...options, signal }));
    // Faults can defeat every attempt at a change in a short run, which then goes on until one succeeds.
    const extension = run.extension(classes, () => !layouts.hasChangedUnderLoad);
    return {
      faulty,
      work: () => runFor(seconds, run.signal, work, extension),
      judge: async () => ({
        ...(await judge(path, local.servers.length, repairs)),
        layouts: layouts.count,
        missing: layouts.hasChangedUnderLoad ? [] : ['a change of layout'],
      }),
    };
  },
};

function recordingOf(
  cluster: OwnCluster,
  run: TortureRun,
  layouts: LayoutChanges,
  repairs: Repairs,
): Omit<RecordingOptions, 'signal' | 'output'> {
  const { local, faulty, subjects, keys } = cluster;
  const { classes, perSecond, seed } = run.options;
  const [{ servers }, { failpoints }] = [local, faulty];
  return {
    ...{ subjects, keys, clients, readShare: 0.5, perSecond, seed },
    nemesis: { breakable: faulty, replicaSets: [servers], classes, log: run.onFault },
    beside: [
      (signal) => new FailpointHunt({ failpoints, servers, names: run.atWork, seed, signal }).run(),
      (signal, recorder) => erase({ client: local.client, prefix: gone, seed, recorder, signal }),
      (signal) => layouts.run(signal),
      (signal) => repairs.run(signal),
    ],
    atRest: async () => {
      await faulty.settled();
      for (const server of servers) await local.untilTakingPart(server);
      await layouts.restore();
      await repairs.finish();
    },
    last: servers.map((server) => serverSubject(local, server)),
  };
}

/** The history ends with a read of every key at every server. */
async function judge(path: string, servers: number, repairs: Repairs): Promise<SystemFindings> {
  const { history, findings } = await judgeHistory(path);
  const failed = history.slice(-servers * keyCount).filter(({ outcome }) => outcome !== 'ok');
  const unread = failed.map(({ key }) => `${key} could not be read after all faults were healed`);
  return { ...findings, problems: [...unread, ...repairs.problemsIn(history)] };
}
