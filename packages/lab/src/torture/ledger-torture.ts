import { quorumSize } from '@synod/kernel';
import { emptied } from '@synod/server/writable';
import { drawIndex, seededRandom } from '@synod/simulator';
import { temporaryCluster, type TemporaryCluster } from '../local/temporary-cluster.js';
import { shuffled } from '../nemesis/draw-fault.js';
import { FailpointHunt } from '../nemesis/failpoint-hunt.js';
import { ledgerFailpoints } from '../nemesis/failpoint-names.js';
import { FaultyServers } from '../nemesis/faulty-servers.js';
import { Nemesis } from '../nemesis/nemesis.js';
import { pause } from '../record/pause.js';
import { settleAll } from '../settle-all.js';
import { killDuringCatchUps } from './catch-ups.js';
import type { Output, SystemFindings, TortureSystem, Trial } from './driver.js';
import { Inspector } from './inspector.js';
import { examineLedger } from './ledger-evidence.js';
import { forever, runFor } from './time-limit.js';
import type { TortureRun } from './torture-run.js';
import { TransferWorkload } from './transfer-workload.js';

/** Enough that some can work while the others wait for a home that is down. */
const clients = 48;
/** Accounts that the clients open. */
const openings = 12;
/** The balance with which each account starts. */
const initial = 1000;
/** Disks are lost after this share of the time, because no server comes back from that. */
const beforeDisks = 0.8;
/** So few that a server which was down for seconds gets a snapshot, while one that missed a block gets that block. */
const snapshotEntries = 30;
/** How long the servers may take to come to rest. */
const restMs = 120_000;

/** Money is transferred, and the final chains and logs are audited. */
export const ledgerTorture: TortureSystem<TemporaryCluster> = {
  name: 'ledger',
  output: 'dump',
  failpoints: ledgerFailpoints,
  start({ options: { servers, interrupted }, killAtFirstMeetings: before }) {
    const serverFlags = ['--snapshot-entries', String(snapshotEntries)];
    return temporaryCluster(servers, { initial }, { serverFlags, before, interrupted });
  },
  prepare: async (cluster, run, output) => new LedgerTrial(cluster, run, output),
};

class LedgerTrial implements Trial {
  readonly faulty: FaultyServers;
  readonly #local: TemporaryCluster['local'];
  readonly #run: TortureRun;
  readonly #output: Output;
  readonly #workload: TransferWorkload;
  readonly #inspector: Inspector;
  #ms = 0;

  constructor({ local }: TemporaryCluster, run: TortureRun, output: Output) {
    const { seed, perSecond } = run.options;
    const { servers, ledger, cluster } = local;
    this.#local = local;
    this.#run = run;
    this.#output = output;
    this.faulty = new FaultyServers({ local, lostDisk: 'stays out', seed });
    this.#workload = new TransferWorkload({ cluster, clients, seed, perSecond, openings });
    const total = cluster.ledger.accounts.reduce((sum, account) => sum + account.initial, 0n);
    this.#inspector = new Inspector({ ledger, servers, total, seed });
  }

  async work(): Promise<void> {
    const { signal, end, atWork: names, options } = this.#run;
    const [{ servers }, { failpoints }] = [this.#local, this.faulty];
    const began = performance.now();
    this.#workload.start();
    const hunt = new FailpointHunt({ failpoints, servers, names, seed: options.seed, signal });
    const stop = (error: unknown): never => {
      end();
      throw error;
    };
    try {
      await settleAll([
        this.#injectFaults().finally(end),
        hunt.run().catch(stop),
        this.#inspector.run(signal).catch(stop),
      ]);
    } finally {
      await this.#workload.stop();
    }
    this.#ms = performance.now() - began;
    await this.#comeToRest();
  }

  async close(): Promise<void> {
    this.#workload.close();
  }

  async judge(): Promise<SystemFindings> {
    const [{ lost }, { file }, workload] = [this.faulty, this.#output, this.#workload];
    const { dump, problems, transfersLost } = await examineLedger(this.#local, workload, lost);
    await (await emptied(file)).writeFile(dump);
    const { executed, refused, pending, unknown } = workload.byOutcome;
    return {
      operations: {
        executed: executed.length,
        rejected: refused.length,
        pending: pending.length,
        unknown: unknown.length,
      },
      milliseconds: Math.round(this.#ms),
      perSecond: Math.round((1000 * (workload.made - unknown.length)) / this.#ms),
      longestGapMs: Math.round(workload.longestGapMs),
      lost: { servers: [...lost], transfers: transfersLost },
      problems: [...problems, ...this.#inspector.problems],
    };
  }

  /** First the faults that heal, and then disks that are lost for good. */
  async #injectFaults(): Promise<void> {
    const run = this.#run;
    const { seconds, seed } = run.options;
    const classes = run.options.classes.filter((name) => name !== 'disk');
    const share = run.options.classes.includes('disk') ? beforeDisks : 1;
    const options = { breakable: this.faulty, classes, replicaSets: [this.#local.servers], seed, log: run.onFault };
    const inject = (signal: AbortSignal): Promise<void> =>
      classes.length > 0 ? new Nemesis({ ...options, signal }).run() : pause(forever, signal);
    if (run.isLong) {
      await runFor(share * seconds, run.signal, inject);
      const reachTheRest = async (signal: AbortSignal): Promise<void> => {
        await killDuringCatchUps({
          local: this.#local,
          faulty: this.faulty,
          names: run.atWork,
          snapshotEntries,
          signal,
        });
        await inject(signal);
      };
      await runFor(0, run.signal, reachTheRest, run.extension(classes));
    } else await runFor(share * seconds, run.signal, inject, run.extension(classes));
    if (share < 1) await runFor((1 - share) * seconds, run.signal, (signal) => this.#loseDisks(signal));
  }

  /** One server is started on wrong disks and gets its own back. Then at most a minority loses its disks. */
  async #loseDisks(signal: AbortSignal): Promise<void> {
    const { servers } = this.#local;
    const random = seededRandom(this.#run.options.seed, 'disks');
    const minority = servers.length - quorumSize(servers.length);
    const losers = shuffled(random, servers).slice(0, 1 + drawIndex(random, minority));
    await this.#run.swapDisk(this.faulty, losers[0]!);
    for (const node of losers) {
      if (signal.aborted && this.faulty.lost.size > 0) return;
      await this.#run.loseDisk(this.faulty, node, random);
    }
    await pause(forever, signal);
  }

  /** Waits until all servers with a disk are up and linked, repeats every transfer, and waits until no round is open. */
  async #comeToRest(): Promise<void> {
    const local = this.#local;
    await this.faulty.settled();
    const left = local.servers.filter((server) => !this.faulty.lost.has(server));
    for (const server of left) await local.untilTakingPart(server);
    await local.settle(left, restMs);
    await this.#workload.askAgain(this.faulty.lost);
    await local.board.until(left, ({ status }) => !status.round && status.undecided === 0, 'become idle', restMs);
    await local.settle(left, restMs);
  }
}
